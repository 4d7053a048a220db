# Runs a machine until standard input closes, which it does at the latest when the test program ends.
# $1 is the directory of the machine's cgroup, and the other arguments are the command of its process 1.
cgroup=$1
shift
mkdir "$cgroup" || exit
unshare --mount --propagation private --net --pid --uts --ipc --fork --kill-child "$@" </dev/null &
machine=$!
exec >/dev/null
cat

# All mounts and interfaces of the machine go with its processes. The kernel keeps the cgroups busy for a moment.
kill -KILL "$machine" 2>/dev/null
wait "$machine" 2>/dev/null
for try in $(seq 600); do
	echo 1 >"$cgroup/cgroup.kill"
	find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null && exit
	sleep 0.1
done
echo "cannot remove $cgroup" >&2
exit 1
