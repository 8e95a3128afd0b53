"""Writes two more images with dist/image/build.py: `next`, for a rolling update, and `pause`, which holds a pod's namespaces."""

import os
import pathlib
import tarfile

import build


def pause(_):
    layer = build.Layer()
    layer.file("bin/busybox", pathlib.Path("/bin/busybox"))
    layer.folder("usr/lib/kraft")
    layer.add("usr/lib/kraft/entrypoint", tarfile.REGTYPE, content=b"#!/bin/busybox sh\nexec /bin/busybox sleep 100000\n")
    return layer.close()


build.TAGS, build.VERSION = ["next"], "next"
build.main(os.environ["KRAFT"], "next.tar")
build.TAGS, build.file_system = ["pause"], pause
build.main(os.environ["KRAFT"], "pause.tar")
