#!/bin/sh
# Copies the README, the manual and the changelog into a directory. The changelog moves into docs, because the packages
# install only that folder. Links to other files of the repository would be dead there, so each becomes its text and
# the file's path. Run it from the root of the repository.
set -eu
to=${1:?name the directory}

cp -R README.md docs "$to"
find README.md CHANGELOG.md docs -name '*.md' | while read -r page; do
	awk -v page="$page" '
	# resolve returns the path of the target of a link from the root of the repository.
	function resolve(target, folder) {
		folder = page
		sub(/[^\/]*$/, "", folder)
		sub(/#.*/, "", target)
		while (sub(/^\.\.\//, "", target)) sub(/[^\/]*\/$/, "", folder)
		return folder target
	}
	{ rest = rest $0 "\n" } # the text of a link may have a line break
	END {
		while (match(rest, /\[[^][]*\]\([^ ():#][^ ():]*\)/)) {
			printf "%s", substr(rest, 1, RSTART - 1)
			link = substr(rest, RSTART, RLENGTH)
			rest = substr(rest, RSTART + RLENGTH)
			middle = index(link, "](")
			path = resolve(substr(link, middle + 2, length(link) - middle - 2))
			if (path == "CHANGELOG.md") sub(/\]\((\.\.\/)?/, page == "README.md" ? "](docs/" : "](", link)
			else if (path !~ /^docs\//) link = substr(link, 2, middle - 2) " (`" path "` in the source)"
			else if (page == "CHANGELOG.md") sub(/\]\(docs\//, "](", link)
			printf "%s", link
		}
		printf "%s", rest
	}' "$page" >"$to/$page"
done
mv "$to/CHANGELOG.md" "$to/docs"
