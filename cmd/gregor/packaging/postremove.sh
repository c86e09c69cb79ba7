#!/bin/sh
set -eu
[ ! -d /run/systemd/system ] || systemctl daemon-reload || true

case $1 in
remove | 0) echo "The data in /var/lib/gregor and the user gregor are kept." ;;
esac
