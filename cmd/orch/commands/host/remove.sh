# Takes orch off a machine that is no member of a cluster, and prints what stays: kind, name and place, with tabs between them.
# It deletes no volume that can have data, and of the data directory only what orch is known to have put there.
# Each step can be repeated, and the unit, by which the next run finds the others, goes last.
set -e
keep() { printf '%s\t%s\t%s\n' "$1" "$2" "$3"; }
fail() { echo "$1" >&2; exit 1; }
# prune removes a directory if it is empty, and otherwise lists its files. A link is the user's, and so is the directory behind it.
prune() {
	[ ! -L "$1" ] || keep link "$1" "(to $(readlink "$1"))"
	rmdir "$1" 2>/dev/null || for file in "$1"/* "$1"/.[!.]*; do [ ! -e "$file" ] || keep file "$file" ""; done
}

# An agent that has left deletes the secret last, a moment after its API has closed.
tries=0
while [ -e "$dir/secret" ]; do
	[ $((tries += 1)) -le 300 ] || fail "the host is still in a cluster: $dir contains a cluster secret"
	sleep 0.2
done
if [ -n "$unit" ]; then
	systemctl stop orch.service
	[ ! -e "$dir/secret" ] || fail "the host has rejoined a cluster: $dir contains a cluster secret"
	systemctl disable --quiet orch.service
fi
if [ -e "$dir/lock" ] && command -v flock >/dev/null; then
	flock --nonblock "$dir/lock" true || fail "$dir is in use by an agent outside systemd; stop that agent"
fi

for record in "$dir"/deleted/*@*; do
	[ -f "$record" ] || continue
	data=$(sed -n 's/.*"dir":"\([^"]*\)".*/\1/p' "$record")
	[ ! -d "$data" ] || keep deleted "${record##*/}" "$data"
done

volumes=
if [ -n "$docker" ]; then
	export DOCKER_HOST="$docker"
	docker version >/dev/null || fail "cannot list volumes because Docker is not responding; start Docker"
	for id in $(docker ps --all --quiet --filter "label=orch.network.folder=$dir/gateway"); do docker rm --force "$id" >/dev/null; done
	# Tasks of a node that could not leave run elsewhere by now, and nothing here would end them.
	for id in $(docker ps --quiet --filter "label=orch.lock=$dir/lock"); do docker stop "$id" >/dev/null; done
	for name in $(docker ps --all --format '{{.Names}}' --filter "label=orch.lock=$dir/lock"); do
		keep container "$name" "(remove it with docker rm)"
	done
	for name in $(docker network ls --format '{{.Name}}' --filter "label=orch.network.folder=$dir/gateway"); do
		"${program:-orch}" unfilter "$name" >/dev/null 2>&1 || true # releases that lack the command have written no nftables table
		docker network rm "$name" >/dev/null 2>&1 || keep network "$name" "(in use by containers)"
	done
	volumes=$({
		for label in orch.volume orch.path; do docker volume ls --quiet --filter "label=$label"; done
		for name in $listed; do docker volume inspect --format '{{.Name}}' "$name" 2>/dev/null || true; done
	} | sort -u)
	for name in $volumes; do
		data=$(docker volume inspect --format '{{with .Options}}{{with .device}}{{.}}{{end}}{{end}}' "$name")
		copy=${data%/*}/.${data##*/}.orch-copy
		if [ -z "$data" ]; then
			data=$(docker volume inspect --format '{{.Mountpoint}}' "$name")
			copy=${data%/*}/orch-copy
		fi
		if [ -d "$copy" ]; then keep copy "$name" "$copy"; fi
		if [ ! -d "$copy" ] || [ -n "$(ls -A "$data" 2>/dev/null)" ]; then keep volume "$name" "$data"; fi
	done
	# Agents with other data directories may share the engine.
	if [ -z "$(docker network ls --quiet --filter label=orch.network.node)" ]; then
		own='--filter reference=orch-gateway --filter reference=orch-files'
		for image in $(docker image ls --format '{{.Repository}}:{{.Tag}}' $own); do
			docker image rm "$image" >/dev/null 2>&1 || keep image "$image" "(in use by containers)"
		done
		if data=$(docker volume inspect --format '{{.Mountpoint}}' orch-engine 2>/dev/null); then
			if [ -n "$(ls -A "${data%/*}/orch-deleted" 2>/dev/null)" ]; then
				keep marker orch-engine "(a volume whose directory holds the deleted volumes)"
			elif [ -n "$volumes" ] || ! docker volume rm orch-engine >/dev/null 2>&1; then
				keep marker orch-engine "(a volume that lets the cluster recognize the kept volumes if this host rejoins)"
			fi
		fi
	fi
fi

if [ -d "$dir" ]; then
	(cd "$dir" &&
		rm -rf --one-file-system key engine images.json gateway warden crash reload copies carried deleted versions.vary orch-api.sock lock)
	prune "$dir"
fi
rmdir /var/lib/orch 2>/dev/null || true # systemd makes it also for an agent that has another directory
rm -f /etc/orch/env /etc/orch/env.new
rm -rf /run/orch-upgrade
for program in "$program" /usr/local/bin/orch; do
	[ -n "$program" ] || continue
	rm -f "$program" "$program.unpackaged" "$program.old" "$program.old.part" "$program.old.before"
	rm -f "$program.new" "$program".part-* "$program".new.part-*
done
case $package in
dpkg) dpkg --purge orch >&2 ;;
rpm) rpm --erase orch >&2 ;;
esac
prune /etc/orch
rm -rf /etc/systemd/system/orch.service.d /etc/systemd/system/orch.service.new
rm -f /etc/systemd/system/orch.service
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	systemctl reset-failed orch.service 2>/dev/null || true
	[ -z "$unit" ] || [ ! -f "$unit" ] || keep file "$unit" ""
fi
