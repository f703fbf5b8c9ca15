// Prints what a program sees of its container, as lines of NAME=VALUE. It changes nothing outside of its own files.
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <unistd.h>

#define EACH(name, words) \
	for (char all[] = words, *rest, *name = strtok_r(all, " ", &rest); name; name = strtok_r(NULL, " ", &rest))

static const char *result(long r) { return r < 0 ? strerrorname_np(errno) : "ok"; }

// Returns the rest of the first line of a file that contains a text.
static char *after(const char *path, const char *text) {
	static char line[4096];
	char *found = NULL;
	FILE *f = fopen(path, "r");
	while (f && !found && fgets(line, sizeof line, f)) found = strstr(line, text);
	if (f) fclose(f);
	if (!found) return "";
	line[strcspn(line, "\n")] = 0;
	return found + strlen(text);
}

static void show_entries(const char *path) {
	struct dirent **entries;
	for (int i = 0, n = scandir(path, &entries, NULL, alphasort); i < n; i++)
		printf("entry %s/%s=yes\n", path[1] ? path : "", entries[i]->d_name);
}

static void show_lines(const char *path) {
	char line[512], first[256], second[256];
	for (FILE *f = fopen(path, "r"); f && fgets(line, sizeof line, f);)
		if (sscanf(line, "%255s %255s", first, second) == 2 && *first != '#') printf("line %s %s %s=yes\n", path, first, second);
}

static void show_limit(const char *controller, const char *v1, const char *v2) {
	char path[8192], key[64];
	snprintf(key, sizeof key, ":%s:", controller);
	if (!*after("/proc/self/cgroup", key)) strcpy(key, ":cpu,cpuacct:");
	if (access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0)
		snprintf(path, sizeof path, "/sys/fs/cgroup%s/%s", after("/proc/self/cgroup", "0::"), v2);
	else
		snprintf(path, sizeof path, "/sys/fs/cgroup/%s%s/%s", controller, after("/proc/self/cgroup", key), v1);
	printf("limit %s=%s\n", controller, after(path, ""));
}

static void show_process(void) {
	char text[256];
	struct rlimit limit;
	printf("process 1=%d\n", getpid() == 1);
	printf("own /proc=%d\n", atoi(after("/proc/self/status", "Pid:")) == getpid());
	printf("log of process 1=%s\n", result(access("/proc/1/fd/1", W_OK)));
	printf("directory=%s\n", getcwd(text, sizeof text));
	gethostname(text, sizeof text);
	printf("hostname=%s %s\n", text, after("/etc/hostname", ""));
	printf("terminal=%d%d%d\n", isatty(0), isatty(1), open("/dev/tty", O_RDWR) >= 0);
	printf("stdout=%s\n", result(access("/dev/stdout", W_OK)));
	printf("oom score=%s\n", after("/proc/self/oom_score_adj", ""));
	EACH(field, "Umask: Uid: Gid: Groups: CapInh: CapPrm: CapEff: CapBnd: CapAmb: NoNewPrivs: Seccomp: SigBlk:")
		printf("%s=%s\n", field, after("/proc/self/status", field));
	for (char **variable = environ; *variable; variable++) printf("env %s\n", *variable);
	getrlimit(RLIMIT_NOFILE, &limit);
	printf("ulimit nofile=%ld:%ld\n", limit.rlim_cur, limit.rlim_max);
	getrlimit(RLIMIT_STACK, &limit);
	printf("ulimit stack=%ld\n", limit.rlim_cur);
	show_limit("memory", "memory.limit_in_bytes", "memory.max");
	show_limit("cpu", "cpu.cfs_quota_us", "cpu.max");
	show_limit("pids", "pids.max", "pids.max");
}

static void show_files(void) {
	struct stat info, top;
	struct statvfs mount;
	EACH(path, "/ /dev /etc /run /sys/class/net") show_entries(path);
	EACH(path, "/etc/hosts /etc/resolv.conf") show_lines(path);
	EACH(path, "/ /tmp /run /scratch /dev/shm /dev/mqueue /dev/pts /proc /proc/sys /proc/bus /proc/fs /proc/irq /sys /sys/fs/cgroup")
		if (statvfs(path, &mount) == 0)
			printf("mount %s=%s%s\n", path, mount.f_flag & ST_RDONLY ? "ro" : "rw", mount.f_flag & ST_NOEXEC ? ",noexec" : "");
	EACH(path, "/dev/shm /scratch") if (statvfs(path, &mount) == 0) printf("size %s=%ld\n", path, mount.f_blocks * mount.f_frsize);
	EACH(path, "/ /tmp /run /scratch /dev/shm /dev/null /dev/given")
		if (stat(path, &info) == 0) printf("file %s=%o %d:%d %lx\n", path, info.st_mode, info.st_uid, info.st_gid, info.st_rdev);
	EACH(path, "/proc/acpi /proc/interrupts /proc/kallsyms /proc/kcore /proc/keys /proc/scsi /proc/timer_list /sys/firmware")
		if (stat(path, &info) == 0 && stat(path[1] == 'p' ? "/proc" : "/sys", &top) == 0)
			printf("hidden %s=%d\n", path, info.st_dev != top.st_dev);
	EACH(path, "/proc/sys/net/core/somaxconn /proc/sys/kernel/shmmni /proc/sys/net/ipv4/ip_unprivileged_port_start "
		   "/proc/sys/net/ipv4/ping_group_range")
		printf("sysctl %s=%s\n", path, after(path, ""));
}

// The arguments are invalid, so the error only shows whether the call reached the kernel.
#define CALL(name) printf("call " #name "=%s\n", syscall(SYS_##name, -1L, -1L, -1L, -1L, -1L, -1L) < 0 && \
	(errno == EPERM || errno == ENOSYS) ? "refused" : "allowed")

static void show_calls(void) {
	struct timex state = {0};
	printf("call adjtimex=%s\n", result(adjtimex(&state)));
	printf("call mknod=%s\n", result(mknod("/dev/shm/null", S_IFCHR | 0600, 0x103)));
	printf("socket raw=%s\n", result(socket(AF_INET, SOCK_RAW, 1)));
	printf("socket packet=%s\n", result(socket(AF_PACKET, SOCK_RAW, 0)));
	CALL(add_key); CALL(bpf); CALL(chroot); CALL(clone3); CALL(close_range); CALL(faccessat2); CALL(get_mempolicy);
	CALL(io_setup); CALL(io_uring_setup); CALL(kcmp); CALL(keyctl); CALL(landlock_create_ruleset); CALL(mbind);
	CALL(membarrier); CALL(memfd_create); CALL(mincore); CALL(mlock2); CALL(mq_open); CALL(name_to_handle_at);
	CALL(openat2); CALL(perf_event_open); CALL(pidfd_open); CALL(pkey_alloc); CALL(process_vm_readv); CALL(ptrace);
	CALL(rseq); CALL(sched_setattr); CALL(seccomp); CALL(statx); CALL(unshare);
}

int main(void) {
	for (int fd = 3; fd < 64; fd++)
		if (fcntl(fd, F_GETFD) >= 0) printf("descriptor %d=open\n", fd);
	show_process();
	show_files();
	show_calls();
	puts("end=yes");
}
