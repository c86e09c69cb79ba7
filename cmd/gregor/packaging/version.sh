#!/bin/sh
# Prints the version of this checkout, in a form that package managers order correctly:
#
#   1.2.0                   at the tag v1.2.0
#   1.2.0+3.g1a2b3c4        three commits later
#   0.9.0-dev.412+g1a2b3c4  at commit number 412, before any tag
#
# Uncommitted changes add ".dirty". Without git it prints the version in the source.
set -eu
cd "$(dirname "$0")/../../.."

base=$(sed -n 's/^const version = "\(.*\)"$/\1/p' cmd/gregor/version.go)
if [ ! -e .git ] || ! git rev-parse HEAD >/dev/null 2>&1; then
	echo "$base"
elif described=$(git describe --tags --long --match 'v[0-9]*' --dirty=.dirty 2>/dev/null); then
	echo "$described" | sed -E 's/^v//; s/-0-g[0-9a-f]+$//; s/-([0-9]+)-g/+\1.g/; s/[^0-9A-Za-z.+-]/-/g'
else
	echo "$base.$(git rev-list --count HEAD)+g$(git describe --always --exclude '*' --dirty=.dirty)"
fi
