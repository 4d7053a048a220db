#!/bin/bash
# Makes copies.tar.gz: the copies that the code of commit 585abb0 leaves when it dies at each step of its first and of a later
# turn, and one that it has taken over from the code of this tree.
set -eu
here=$(cd "$(dirname "$0")" && pwd) work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/source/write" "$work/out"
git -C "$(git -C "$here" rev-parse --show-toplevel)" archive 585abb0 | tar -x -C "$work/source"
cp "$here/write.go" "$work/source/write"
go -C "$work/source" build -o "$work/old" ./write
go -C "$here" build -o "$work/new" write.go
cd "$work/out"
for last in 0 5; do
	before=
	for ((steps = 0, code = 3; code == 3; steps++)); do
		copy=copy-$last-$steps code=0
		"$work/old" "$copy" want 0 $last $steps || code=$?
		((code == 0 || code == 3))
		now=$(cd "$copy" && find . -type f -printf '%p %s\n' | sort && find files -type f | sort | xargs -r cat | cksum)
		[[ $now != "$before" ]] || rm -r "$copy" "$copy.past"
		before=$now
	done
done
"$work/new" copy-both want 0 2 -1
"$work/old" copy-both want 3 4 -1
tar --sort=name --owner=0 --group=0 --format=posix --pax-option=delete=atime,delete=ctime -c -- * | gzip -9n >"$here/copies.tar.gz"
