# Builds the root file system of a Debian 13 virtual machine with systemd, sshd and Docker, from Debian's packages.
# $1 is the directory for the result: the tree root, and the SSH key pair key and key.pub.
set -eu
dir=$1
root=$dir/root
mirror=${DEBIAN_MIRROR:-http://deb.debian.org/debian}

rm -rf --one-file-system "$dir"
mkdir -p "$root/etc/dpkg/dpkg.cfg.d" "$root/etc/initramfs-tools/conf.d"
printf 'force-unsafe-io\npath-exclude=/usr/share/man/*\npath-exclude=/usr/share/locale/*\n' >"$root/etc/dpkg/dpkg.cfg.d/build"
unshare --mount debootstrap --variant=minbase trixie "$root" "$mirror"

# The initial RAM disk gets only the drivers of the virtual disk, since an emulated processor takes long to unpack a full one.
printf 'MODULES=list\nRESUME=none\n' >"$root/etc/initramfs-tools/conf.d/vm"
printf 'virtio_pci\nvirtio_blk\next4\n' >"$root/etc/initramfs-tools/modules"

# No service may start on the host while its package is installed. The mounts end with their namespace.
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d"
unshare --mount sh -eu -c '
	mount -t proc proc "$0/proc"
	mount --bind /dev "$0/dev"
	chroot "$0" apt-get update
	DEBIAN_FRONTEND=noninteractive chroot "$0" apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-confold \
		linux-image-cloud-amd64 systemd systemd-sysv dbus udev kmod procps iproute2 openssh-server \
		docker.io docker-cli apparmor iptables nftables
	chroot "$0" apt-get clean' "$root"
rm -r "$root/usr/sbin/policy-rc.d" "$root/etc/dpkg/dpkg.cfg.d/build" "$root"/var/lib/apt/lists/*

# The addresses are those of QEMU's user network.
echo vm >"$root/etc/hostname"
echo '127.0.0.1 localhost vm' >"$root/etc/hosts"
: >"$root/etc/resolv.conf"
echo '/dev/vda / ext4 defaults 0 1' >"$root/etc/fstab"
cat >"$root/etc/systemd/network/eth0.network" <<END
[Match]
Name=eth0

[Network]
Address=10.0.2.15/24
Gateway=10.0.2.2
LinkLocalAddressing=no
IPv6AcceptRA=no
END
chroot "$root" systemctl enable systemd-networkd
chroot "$root" systemctl mask apt-daily.timer apt-daily-upgrade.timer

ssh-keygen -q -t ed25519 -N '' -f "$dir/key"
install -D -m 600 "$dir/key.pub" "$root/root/.ssh/authorized_keys"
touch "$dir/complete"
