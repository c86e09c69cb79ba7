#!/usr/bin/env bash
# Records files in testdata from a release, whose commit must be in this clone's history.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."

usage() {
	echo "usage: $0 RELEASE names | 4f2363c format1 FIXTURE" >&2
	exit 2
}
[ $# -ge 2 ] || usage

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
baseline=$scratch/$1
mkdir "$baseline"
git archive "$1" | tar -x -C "$baseline"
# These are the Makefile's flags. -trimpath keeps this machine's paths out of the files.
export GOFLAGS="-trimpath -buildvcs=false -gcflags=all=-dwarf=false" CGO_ENABLED=0

record() {
	go -C "$baseline" build -o gregor ./cmd/gregor
	GREGOR_COMPAT_BINARY=$baseline/gregor go -C compat test -vet=off -count=1 ./product/promises -run "$1" -baseline "$baseline"
}

case "$1 $2" in
"4f2363c format1") record "TestFormat1\$/^${3:?name the fixture: see fixtures in compat/product/promises/format1_test.go}\$" ;;
*" names") record 'TestCommands|TestSettings|TestMetrics|TestHTTP|TestClusterMetrics|TestGoAPI' ;;
*) usage ;;
esac
