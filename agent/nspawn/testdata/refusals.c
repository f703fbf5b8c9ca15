// Prints the errors of system calls that no instance may make.
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void call(const char *name, long number) {
	printf("%s=%s\n", name, syscall(number, 0, 0, 0, 0, 0) < 0 ? strerrorname_np(errno) : "allowed");
}

int main(void) {
	call("keyctl", SYS_keyctl);
	call("add_key", SYS_add_key);
	call("request_key", SYS_request_key);
}
