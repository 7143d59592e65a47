#!/bin/sh
# Registers a new init script as disabled. A script that is registered already stays as it is.
if [ "${2-}" = defaults ]; then
  for link in /etc/rc?.d/[SK]??"$1"; do
    [ ! -L "$link" ] || exit 0
  done
  set -- "$1" defaults-disabled
fi
exec /usr/sbin/update-rc.d "$@"
