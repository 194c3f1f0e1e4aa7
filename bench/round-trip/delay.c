// Writes each packet of a TUN device back to it after a delay. It ends with its parent.
//
// Usage: delay DEVICE MICROSECONDS

#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { SLOTS = 2048, PACKET_BYTES = 65536 };
static const long long SECOND_NS = 1000000000;

// The packets that wait, from `head` to `tail`.
static struct packet {
  long long due_ns;
  ssize_t length;
  char bytes[PACKET_BYTES];
} ring[SLOTS];
static unsigned head, tail;

static long long now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * SECOND_NS + now.tv_nsec;
}

static void receive_all(int device, long long delay_ns) {
  for (; tail - head < SLOTS; tail++) {
    struct packet *packet = &ring[tail % SLOTS];
    packet->length = read(device, packet->bytes, PACKET_BYTES);
    if (packet->length <= 0) return;
    packet->due_ns = now_ns() + delay_ns;
  }
}

// Returns the time until the next packet is due.
static long long send_due(int device) {
  for (; head != tail; head++) {
    struct packet *packet = &ring[head % SLOTS];
    long long left_ns = packet->due_ns - now_ns();
    if (left_ns > 0) return left_ns;
    if (write(device, packet->bytes, packet->length) < 0) perror("write");
  }
  return SECOND_NS;
}

int main(int argc, char **argv) {
  if (argc != 3) return 2;
  struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
  strncpy(request.ifr_name, argv[1], IFNAMSIZ - 1);
  int device = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (device < 0 || ioctl(device, TUNSETIFF, &request) < 0) {
    perror("/dev/net/tun");
    return 1;
  }
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  // By default, Linux may end each wait 50 microseconds late.
  prctl(PR_SET_TIMERSLACK, 1);
  for (long long delay_ns = atoll(argv[2]) * 1000;;) {
    receive_all(device, delay_ns);
    long long wait_ns = send_due(device);
    struct timespec wait = {wait_ns / SECOND_NS, wait_ns % SECOND_NS};
    ppoll(&(struct pollfd){device, tail - head < SLOTS ? POLLIN : 0, 0}, 1, &wait, NULL);
  }
}
