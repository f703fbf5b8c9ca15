#!/usr/bin/env bash
# Prints the directory with the kernel, initrd and disk of the virtual machine. It builds them if these scripts or the
# versions of the packages have changed.
set -euo pipefail
cd "$(dirname "$0")/../../.."
here=$PWD/internal/build/v2
cache=${XDG_CACHE_HOME:-$HOME/.cache}/muster-v2
kernel=${KERNEL:-linux-image-cloud-amd64}
packages=(systemd-sysv systemd dbus systemd-container iproute2 busybox-static coreutils bash dash util-linux mount sed
	grep mawk findutils tar gzip dpkg nftables procps base-files libc-bin hostname kmod e2fsprogs apparmor curl openssh-client)

missing=()
for package in qemu-system-x86 "${packages[@]}"; do
	[ "$(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
done
if [ ${#missing[@]} -gt 0 ]; then
	echo "v2: installing ${missing[*]}" >&2
	apt-get update -qq >&2
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >&2
fi

image=$cache/$({ echo "$kernel" && dpkg-query -W "${packages[@]}"; } |
	cat - "$here"/{image.sh,initrd.sh,tests.service} internal/test/testhost/scripts/mkdeb.sh | sha256sum | cut -c1-16)
echo "$image"
[ ! -d "$image" ] || exit 0
exec >&2
echo "v2: building $image"
rm -rf "$cache"
mkdir -p "$cache"
work=$(mktemp -d "$cache/new.XXXXXX")
trap 'rm -rf "$work"' EXIT
apt-get update -qq

# The kernel with its modules, which no machine needs installed.
package=$(apt-cache depends "$kernel" | sed -n 's/.*Depends: \(linux-image-[^ ]*\)/\1/p' | head -1)
(cd "$work" && apt-get download -qq "$package" 2>/dev/null && dpkg-deb -x "$package"_*.deb kernel)
release=$(basename "$work"/kernel/lib/modules/*)

# The root: this machine's Debian and the modules.
root=$work/root
internal/test/testhost/scripts/mkdeb.sh "$root" "${packages[@]}"
ln -s mawk "$root/usr/bin/awk"
cp -a "$work/kernel/lib/modules" "$root/usr/lib/"
depmod -b "$root" "$release"
mkdir -p "$root/v2"
install -m 0644 "$here/tests.service" "$root/etc/systemd/system/"
mkdir -p "$root/etc/systemd/system/multi-user.target.wants"
ln -s ../tests.service "$root/etc/systemd/system/multi-user.target.wants/"
for unit in serial-getty@ttyS0.service getty.target console-getty.service systemd-timesyncd.service systemd-networkd.service timers.target; do
	ln -sf /dev/null "$root/etc/systemd/system/$unit"
done
mke2fs -q -t ext4 -d "$root" "$work/disk" 4G

# The initrd: what the kernel needs to find the disk.
initrd=$work/initrd
mkdir -p "$initrd"/{bin,dev,root,modules}
cp /bin/busybox "$initrd/bin/"
find "$work/kernel/lib/modules" -name 'virtio*.ko.xz' -exec busybox unxz {} +
for module in virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci virtio_blk; do
	find "$work/kernel/lib/modules" -name "$module.ko" -exec cp {} "$initrd/modules/" \;
done
install -m 0755 "$here/initrd.sh" "$initrd/init"
(cd "$initrd" && find . | busybox cpio -o -H newc 2>/dev/null) >"$work/initrd.img"

mv "$work"/kernel/boot/vmlinuz-* "$work/vmlinuz"
rm -rf "$root" "$initrd" "$work/kernel" "$work"/*.deb
mv "$work" "$image"
