#!/bin/sh
# The group must exist before the configuration file, which belongs to it, is unpacked.
set -eu
getent group gregor >/dev/null || groupadd --system gregor
getent passwd gregor >/dev/null ||
	useradd --system --gid gregor --home-dir /var/lib/gregor --no-create-home --shell /usr/sbin/nologin gregor
