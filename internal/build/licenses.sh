#!/usr/bin/env bash
# Prints the licences of everything in the programs of a release: Go, the linked modules, and the parts of the console.
# It fails for a module without a licence.
set -euo pipefail
shopt -s nullglob nocaseglob
cd "$(dirname "$0")/../.."

print_file() { # title, file
	printf '\n======== %s ========\n\n' "$1"
	cat "$2"
}

# The programs below agent/internal are embedded in muster.
list_packages() {
	local arch format='{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}|{{.Dir}}|{{$.Dir}}{{end}}{{end}}'
	for arch in amd64 arm64; do
		GOOS=linux GOARCH=$arch CGO_ENABLED=1 go list -deps -f "$format" ./cmd/muster ./agent/internal/{pid1,shim}/... || return
		GOOS=darwin GOARCH=$arch CGO_ENABLED=0 go list -deps -f "$format" ./cmd/muster || return
	done
}

packages=$(list_packages | LC_ALL=C sort -u)
echo "muster contains the following software of others. SQLite, which go-sqlite3 includes, is in the public domain."
go_license=$(go env GOROOT)/LICENSE
[ -f "$go_license" ] || go_license=$(go list -m -f '{{.Dir}}' golang.org/x/sys)/LICENSE # distributions move the file
print_file "Go and its standard library" "$go_license"
declare -A printed
while IFS='|' read -r module top dir; do
	found=
	# Code that a module has copied has its licence in a directory of its own.
	while [[ $dir == "$top"* ]]; do
		for file in "$dir"/{licen[cs]e,unlicense,copying,notice,patents}* "$dir"/licenses*/*; do
			[[ -f $file && $file != *.go ]] || continue
			found=yes
			[ -n "${printed[$file]:-}" ] || print_file "$module: ${file#"$top"/}" "$file"
			printed[$file]=yes
		done
		dir=${dir%/*}
	done
	if [ -z "$found" ]; then
		echo "licenses: $module has no licence file" >&2
		exit 1
	fi
done <<<"$packages"
gzip -dc server/console/assets/licenses.txt.gz | print_file "The console" -
