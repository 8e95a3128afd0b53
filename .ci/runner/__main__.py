"""The entry of .ci/run and .ci/long, which pass their own name as the first argument."""

import sys

from . import commands
from .table import UsageError

try:
    sys.exit({"run": commands.run, "long": commands.long}[sys.argv[1]](sys.argv[2:]))
except UsageError as error:
    print(f"error: {error}", file=sys.stderr)
    sys.exit(commands.USAGE)
