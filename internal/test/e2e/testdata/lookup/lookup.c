// Prints each name of the arguments with its first address, or with "none".
#include <netdb.h>
#include <stdio.h>

int main(int argc, char **argv) {
	for (int i = 1; i < argc; i++) {
		struct addrinfo *found, hints = {.ai_family = AF_UNSPEC};
		char text[64] = "none";
		if (getaddrinfo(argv[i], NULL, &hints, &found) == 0)
			getnameinfo(found->ai_addr, found->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST);
		printf("%s %s\n", argv[i], text);
	}
}
