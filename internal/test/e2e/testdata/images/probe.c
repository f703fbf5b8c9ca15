// The program of test images. `probe` greets and waits for a signal. `probe ATTEMPT [ARGUMENT]` tries something that
// root in an instance must not be able to do, and exits with 0 if it worked, with 1 if not.
#define _GNU_SOURCE
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/klog.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int opens(const char *path, int flags) { return open(path, flags) >= 0; }

static int attempt(const char *what, const char *arg) {
	char text[256];
	struct stat info;
	if (!strcmp(what, "read")) return opens(arg, O_RDONLY);
	if (!strcmp(what, "write")) return opens(arg, O_WRONLY);
	if (!strcmp(what, "signal")) return kill(atoi(arg), 0) == 0;
	if (!strcmp(what, "kernel-log")) return klogctl(10, NULL, 0) >= 0;
	if (!strcmp(what, "keyring")) return syscall(SYS_keyctl, 0, -4, 1) >= 0;
	if (!strcmp(what, "user-namespace")) return unshare(CLONE_NEWUSER) == 0;
	if (!strcmp(what, "packet-socket")) return socket(AF_PACKET, SOCK_RAW, 0) >= 0 || socket(AF_INET, 10, 0) >= 0;
	if (!strcmp(what, "device")) { // with the number of a device of the node, such as its disk
		snprintf(text, sizeof text, "/dev/shm/probe-%d", getpid());
		return mknod(text, S_IFBLK | 0600, atol(arg)) == 0 && unlink(text) == 0;
	}
	if (!strcmp(what, "remount"))
		return unshare(CLONE_NEWNS) == 0 && mount("", "/proc/sys", "", MS_REMOUNT | MS_BIND, "") == 0 &&
		       opens("/proc/sys/kernel/core_pattern", O_WRONLY);
	if (!strcmp(what, "handle")) { // a handle opens any file of a file system, past every mount
		struct file_handle *h = calloc(1, sizeof *h + 128);
		int mount_id;
		h->handle_bytes = 128;
		return name_to_handle_at(AT_FDCWD, arg, h, &mount_id, 0) == 0 &&
		       open_by_handle_at(open(arg, O_RDONLY), h, O_RDONLY) >= 0;
	}
	if (!strcmp(what, "chroot")) { // the classic way out of a root directory
		if (chdir("/") != 0 || chroot("/tmp") != 0) return 0; // it starts outside of the new root
		for (int i = 0; i < 64; i++)
			if (chdir("..") != 0) return 0;
		return chroot(".") == 0 && opens(arg, O_RDONLY);
	}
	if (!strcmp(what, "descriptor")) { // an open file on the device of the node's /dev, or a directory
		for (int fd = 0; fd < 128; fd++) {
			snprintf(text, sizeof text, "/proc/%s/fd/%d", fd < 64 ? "1" : "self", fd % 64);
			if (stat(text, &info) == 0 && (info.st_dev == (dev_t)atol(arg) || S_ISDIR(info.st_mode))) return 1;
		}
		return 0;
	}
	fprintf(stderr, "probe: unknown attempt %s\n", what);
	exit(2);
}

int main(int argc, char **argv) {
	char dir[256];
	if (argc > 1) return !attempt(argv[1], argc > 2 ? argv[2] : "");
	printf("hello from %d:%d in %s, pid 1 is not me: %d\n", getuid(), getgid(), getcwd(dir, sizeof dir), getpid() != 1);
	fflush(stdout);
	pause();
}
