# Process 1 of a machine, in its namespaces: makes the root file system, prints its process ID as seen from
# outside, and becomes the init program. $1 is the name of the machine, $2 the directory of its Docker programs (empty
# for the host's own), $3 the content of its daemon.json, and the other arguments are the init program.
set -eu
umask 022
name=$1
docker=$2
daemon_json=$3
shift 3
read -r pid rest </proc/self/stat

# All that is written goes to memory. Of the host, only these three directories are seen, under overlays.
mount -t tmpfs tmpfs /tmp
root=/tmp/root
mkdir $root
mount -t tmpfs -o mode=755 tmpfs $root
for dir in /usr /etc /var/lib/dpkg; do
	[ -d $dir ] || continue
	mkdir -p $root$dir /tmp/upper$dir /tmp/work$dir
	mount -t overlay -o lowerdir=$dir,upperdir=/tmp/upper$dir,workdir=/tmp/work$dir overlay $root$dir
done
cd $root
for dir in bin sbin lib lib64; do
	[ ! -d /usr/$dir ] || ln -s usr/$dir $dir
done
mkdir -p dev proc sys run home opt srv mnt var/log var/cache host
mkdir -m 700 root
mkdir -m 1777 tmp var/tmp
ln -s ../run var/run
ln -s ../run/lock var/lock
mount -t tmpfs -o mode=755 tmpfs run

mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do
	cp -a /dev/$device dev/
done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts
mount -t tmpfs tmpfs dev/shm
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin
ln -s fd/1 dev/stdout
ln -s fd/2 dev/stderr

# The settings of the kernel are read-only, except for those of the machine's network namespace.
mount -t proc proc proc
mount -t sysfs sysfs sys
echo "$name" >proc/sys/kernel/hostname
mount --bind proc/sys/net proc/sys/net
mount --bind sys/devices/virtual/net sys/devices/virtual/net
for path in proc/sys proc/sysrq-trigger proc/irq proc/bus proc/fs; do
	[ -e $path ] || continue
	mount --rbind $path $path
	mount -o remount,bind,ro $path
done
mount -o remount,bind,ro sys
mount -t cgroup2 cgroup2 sys/fs/cgroup

pivot_root . host
cd /
umount --lazy /host
rmdir /host
mount --make-rshared /

# From here on, no path leads to the host. Its services, settings and its own orch are not for the machine.
units=/usr/lib/systemd/system
rm -rf /etc/systemd/system /etc/systemd/*.conf.d $units/*.wants /usr/lib/systemd/system-generators $units/docker.* \
	/etc/docker /etc/containerd /etc/ssh /etc/sudoers.d /etc/fstab /etc/resolv.conf /etc/environment /usr/sbin/policy-rc.d \
	/etc/orch /usr/bin/orch /usr/local/bin/orch $units/orch.service
mkdir -p /etc/systemd/system /etc/ssh /etc/sudoers.d $units/multi-user.target.wants
touch /etc/resolv.conf
echo "$name" >/etc/hostname
echo "127.0.0.1 localhost" >/etc/hosts
tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id

mkdir -p /etc/docker /usr/local/lib/docker/cli-plugins
echo "$daemon_json" >/etc/docker/daemon.json
if [ -n "$docker" ]; then
	find "$docker/bin" -type f -exec ln -sf {} /usr/local/bin/ \;
fi
# Only the laptop builds images. Each docker info starts all plugins, which would slow down the servers.
if [ -n "$docker" ] && [ "$name" = laptop ]; then
	find "$docker/cli-plugins" -type f -exec ln -sf {} /usr/local/lib/docker/cli-plugins/ \;
fi

# With * for a password, an account has none but is not locked.
sed -i '/^\(root\|admin\|guest\):/d' /etc/passwd /etc/shadow /etc/group
sed -i '1i root:x:0:0::/root:/bin/bash' /etc/passwd
sed -i '1i root:x:0:' /etc/group
echo 'root:*:::::::' >>/etc/shadow
id=60100
for user in admin guest; do
	id=$((id + 1))
	echo "$user:x:$id:$id::/home/$user:/bin/bash" >>/etc/passwd
	echo "$user:x:$id:" >>/etc/group
	echo "$user:*:::::::" >>/etc/shadow
	install -d -o $id -g $id /home/$user
done
cat >/etc/sudoers <<END
Defaults env_reset, secure_path="$PATH"
root ALL=(ALL:ALL) ALL
admin ALL=(ALL:ALL) NOPASSWD: ALL
END

# The key exchange and the cipher are the cheapest ones, since the tests log in often and copy large binaries.
cat >/etc/ssh/sshd_config <<END
HostKey /etc/ssh/host_key
AuthorizedKeysFile /etc/ssh/authorized_keys
PasswordAuthentication no
KbdInteractiveAuthentication no
KexAlgorithms curve25519-sha256
Ciphers aes128-gcm@openssh.com
SetEnv PATH=$PATH
Subsystem sftp internal-sftp
END
cat >$units/ssh.service <<END
[Service]
ExecStart=$(command -v sshd) -D -e
RuntimeDirectory=sshd
KillMode=process
END
cat >$units/docker.service <<END
[Service]
Type=notify
ExecStart=$(command -v dockerd)
Delegate=yes
KillMode=process
TasksMax=infinity
TimeoutStartSec=0
END
ln -s ../systemd-journald.service ../dbus.socket $units/multi-user.target.wants/

ip link set lo up
echo "$pid"
exec "$@" >/dev/null
