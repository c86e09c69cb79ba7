#!/bin/sh
# Prints the licenses of Go and of every module that is linked into gregor for GOOS and GOARCH.
set -eu

section() {
	printf '\n======== %s ========\n\n' "$1"
	cat "$2"
}

echo "gregor contains the following third-party software."
goroot=$(go env GOROOT)
# Homebrew moves Go's license, and some distributions drop it. The Go project's x/sys has the same text.
license=$goroot/LICENSE
[ -f "$license" ] || license=$(go list -m -f '{{.Dir}}' golang.org/x/sys)/LICENSE
section "The Go standard library, $(go env GOVERSION)" "$license"

modules=$(go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}} {{.Dir}}{{end}}{{end}}' ./cmd/gregor)
echo "$modules" | sort -u | while read -r module version dir; do
	files=$(cd "$dir" && find . -type f ! -name '*.go' \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \))
	if [ -z "$files" ]; then
		echo "$module $version has no license file in $dir; check that it may be redistributed" >&2
		exit 1
	fi
	echo "$files" | sort | while read -r file; do
		section "$module $version, ${file#./}" "$dir/$file"
		# Section 3.2 of that license requires a binary to say where its source is.
		if grep -qi 'Mozilla Public License' "$dir/$file"; then
			printf '\ngregor contains this module unchanged. Its source is at https://%s, version %s.\n' \
				"${module%/v[0-9]}" "$version"
			printf 'To get a copy, run: go mod download -json %s@%s\n' "$module" "$version"
		fi
	done
done
