"""Answers 202 while the record is still in the producer's buffer. A crash loses accepted orders."""
from service import FIXED, Writer, stop
from web import serve_in_background

writer = Writer()


def accept(order):
    writer.enqueue(order)
    if FIXED:
        writer.flush()


serve_in_background(accept)
stop.wait()
writer.flush()
