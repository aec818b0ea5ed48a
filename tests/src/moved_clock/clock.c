/* Loaded before the C library (LD_PRELOAD): the wall clock of a process is ahead by the seconds in a file, whoever changes them. So is
 * its uptime, as if the machine had slept. Seconds in the file's second word move only the wall clock, as a wrong time server would.
 * Clocks by which somebody waits are left as they are. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

/* Keeps the uptime of a clock in the past positive. */
#define CENTURY (100LL * 365 * 24 * 60 * 60)

/* The second word of a file that has only one reads as zero. */
static volatile const long long *ahead;
static int (*system_clock)(clockid_t, struct timespec *);

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("MOVED_CLOCK");
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0)
        return;
    void *place = mmap(NULL, 2 * sizeof *ahead, PROT_READ, MAP_SHARED, file, 0);
    close(file);
    if (place != MAP_FAILED)
        ahead = place;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    if (!system_clock)
        system_clock = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int failed = system_clock(clock, now);
    if (!failed && ahead && clock == CLOCK_REALTIME)
        now->tv_sec += ahead[0] + ahead[1];
    if (!failed && ahead && clock == CLOCK_BOOTTIME)
        now->tv_sec += ahead[0] + CENTURY;
    return failed;
}
