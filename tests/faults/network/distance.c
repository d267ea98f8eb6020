/*
 * distance.c
 *	  Delays the packets that a host sends, on kernels without netem.
 *
 *	  distance DEVICE DELAY_US
 *
 * It reads the packets that are routed to the TUN device DEVICE, and later sends them through
 * eth0.  Unlike relay.c, it also delays the setup and the refusal of connections.  It needs
 * root, and exits when the device is deleted.
 *
 * Threads: one.
 */
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define QUEUE_PACKETS 16384
#define NS_PER_S	  1000000000L

typedef struct Packet
{
	int64_t due_ns;
	ssize_t length;
	union
	{
		struct ip header;
		char bytes[1500];
	};
} Packet;

static Packet queue[QUEUE_PACKETS];

static int64_t
now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * NS_PER_S + now.tv_nsec;
}

static int
open_input(const char *device)
{
	struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
	int input = open("/dev/net/tun", O_RDWR);

	strncpy(request.ifr_name, device, IFNAMSIZ - 1);
	if (input < 0 || ioctl(input, TUNSETIFF, &request) != 0)
		err(1, "could not open %s", device);
	return input;
}

static void
forward(int input, int output, int64_t delay_ns)
{
	for (int64_t received = 0, sent = 0;;)
	{
		Packet *oldest = &queue[sent % QUEUE_PACKETS];
		int64_t wait_ns = sent < received ? oldest->due_ns - now_ns() : NS_PER_S;
		struct pollfd arrival = {.fd = input, .events = received - sent < QUEUE_PACKETS ? POLLIN : 0};

		if (wait_ns <= 0)
		{
			struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr = oldest->header.ip_dst};

			/* After an error, the packet is lost, as in a network. */
			(void) sendto(output, oldest->bytes, oldest->length, 0, (struct sockaddr *) &to, sizeof(to));
			sent++;
		}
		else if (ppoll(&arrival, 1, &(struct timespec) {wait_ns / NS_PER_S, wait_ns % NS_PER_S}, NULL) > 0)
		{
			Packet *next = &queue[received % QUEUE_PACKETS];

			next->length = read(input, next->bytes, sizeof(next->bytes));
			if (next->length < 0)
				return;
			next->due_ns = now_ns() + delay_ns;
			received += next->header.ip_v == IPVERSION;
		}
	}
}

int
main(int count, char **arguments)
{
	int output = socket(AF_INET, SOCK_RAW, IPPROTO_RAW);
	int input;

	if (count != 3)
		errx(2, "usage: distance DEVICE DELAY_US");
	if (output < 0 || setsockopt(output, SOL_SOCKET, SO_BINDTODEVICE, "eth0", sizeof("eth0")) != 0)
		err(1, "could not open eth0");
	input = open_input(arguments[1]);
	if (daemon(0, 0) != 0)
		err(1, "could not continue in the background");
	forward(input, output, 1000 * atol(arguments[2]));
	return 0;
}
