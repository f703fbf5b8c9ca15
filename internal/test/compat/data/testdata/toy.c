// The program in the instances of the recorded cluster. It ends with the status that it is
// given, else it says "up" and waits for ever. Built by:
//
//	gcc -static -nostdlib -Os -fno-asynchronous-unwind-tables -Wl,-z,noseparate-code,--build-id=none -o toy toy.c && strip toy
static long call(long n, long a, long b, long c)
{
	long r;
	__asm__ volatile("syscall" : "=a"(r) : "a"(n), "D"(a), "S"(b), "d"(c) : "rcx", "r11", "memory");
	return r;
}

__attribute__((used)) static void run(long *stack)
{
	char **argv = (char **)(stack + 1);
	if (stack[0] > 1 && argv[1][0] >= '0' && argv[1][0] <= '9')
		call(231, argv[1][0] - '0', 0, 0);
	call(1, 1, (long)"up\n", 3);
	for (;;)
		call(34, 0, 0, 0);
}

__asm__(".globl _start\n_start: mov %rsp, %rdi\n and $-16, %rsp\n call run\n");
