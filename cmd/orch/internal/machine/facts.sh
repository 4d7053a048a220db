# Prints what orch has to know of a machine, as lines of a key and a value. It changes nothing.
echo "system $(uname -s) $(uname -m)"
echo "hostname $(uname -n)"
[ "$(uname -s)" = Linux ] || exit 0
echo "boot $(cat /proc/sys/kernel/random/boot_id)"
for tool in gzip sha256sum timeout; do
	command -v $tool >/dev/null || echo "lacks $tool"
done
property() { echo "$properties" | sed -n "s/^$1=//p"; }
owner() {
	if dpkg-query -S "$1" 2>/dev/null | grep -q '^orch[:,]'; then
		echo dpkg
	elif [ "$(rpm -qf --queryformat '%{NAME}' "$1" 2>/dev/null)" = orch ]; then
		echo rpm
	fi
}

command= properties=
if [ -d /run/systemd/system ]; then
	echo systemd
	while systemctl is-active --quiet orch-upgrade.service; do sleep 1; done # an upgrade whose connection broke
	properties=$(systemctl show orch.service -p FragmentPath,LoadState,MainPID,ExecStart,Environment)
	echo "$properties" | sed -n 's/^FragmentPath=/unit /p; s/^LoadState=/load /p; s/^MainPID=/pid /p'
	command=$(property ExecStart | sed -n 's/.* argv\[\]=\([^;]*\) ;.*/\1/p' | tail -n 1)
fi
settings=$({
	property Environment | tr ' ' '\n'
	[ ! -f /etc/orch/env ] || tr -d '\r' </etc/orch/env
} | sed -n "s/^[ 	]*\(ORCH_[A-Z_]*\|DOCKER_HOST\)[ 	]*=[ 	\"']*\(.*[^ 	\"']\)\?[ 	\"']*\$/\1=\2/p")
echo "$settings" | sed '/^ORCH_TOKEN=/d; /^$/d; s/^/setting /'
setting() { echo "$settings" | sed -n "s/^$1=//p" | tail -n 1; }
echo "command $command" | sed 's/ --token[ =][^ ]*//'

package=
[ ! -e /usr/bin/orch ] || package=$(owner /usr/bin/orch)
echo "package $package"
program=${command%% *}
[ -n "$program" ] || [ -z "$package" ] || program=/usr/bin/orch
program=$(readlink -f "${program:-/usr/local/bin/orch}")
if [ -f "$program" ]; then
	echo "program $program"
	[ -z "$package" ] || [ -z "$(owner "$program")" ] || echo packaged
fi

dir=$(echo "$command" | sed -n 's/.* --data-dir[ =]\([^ ]*\).*/\1/p')
dir=${dir:-$(setting ORCH_DATA_DIR)}
dir=${dir:-/var/lib/orch}
echo "dir $dir"
[ ! -L /var/lib/orch ] || echo "link $(readlink -m /var/lib/orch)"
for path in "$dir" /etc/orch; do
	if [ -L "$path" ] || [ -e "$path" ]; then
		[ -d "$path" ] || echo "broken $path"
	fi
done
[ ! -f "$dir/secret" ] || echo "cluster $(sha256sum <"$dir/secret" | cut -d ' ' -f 1)"

if command -v docker >/dev/null; then
	host=$(setting DOCKER_HOST)
	export DOCKER_HOST="${host:-unix:///var/run/docker.sock}"
	format='{{.ServerVersion}} {{.DockerRootDir}} {{.OperatingSystem}}
{{if not .MemoryLimit}}ignores memory{{end}}
{{if not .CPUCfsQuota}}ignores cpu{{end}}'
	if said=$(timeout 20 docker info --format "$format" 2>/dev/null); then
		echo "docker $said"
		echo "engine $(timeout 20 docker version --format '{{.Server.Arch}}' 2>/dev/null)" # docker info has that of the kernel
	else
		echo docker
	fi
fi

sed -n 's/^ *[0-9]*: [0-9A-F]*:\([0-9A-F]*\) [0-9A-F:]* 0A .*/listens tcp \1/p' /proc/net/tcp*
sed -n 's/^ *[0-9]*: [0-9A-F]*:\([0-9A-F]*\) [0-9A-F:]* 07 .*/listens udp \1/p' /proc/net/udp /proc/net/udp[6] 2>/dev/null
ip -o address show scope global 2>/dev/null | sed -n 's/^[0-9]*: \([^ ]*\) *inet6\? \([^/ ]*\).*/address \1 \2/p'
ip -o route get 192.0.2.1 2>/dev/null | sed -n 's/.* src \([^ ]*\).*/route \1/p' # a look at the routes, which sends nothing
echo "clock $(date +%s)"
