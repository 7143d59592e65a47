#!/bin/sh
# A package's script calls this to start, stop or restart a service. Nothing is done.
exit 0
