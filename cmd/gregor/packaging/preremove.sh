#!/bin/sh
set -eu
[ -d /run/systemd/system ] || exit 0

# dpkg passes "remove" and rpm passes 0, unless this is an upgrade.
case $1 in
remove | 0) systemctl disable --now gregor || true ;;
esac
