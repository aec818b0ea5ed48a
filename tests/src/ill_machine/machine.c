/* Loaded before the C library (LD_PRELOAD): files in the directory ILL_MACHINE say what is wrong with the machine of a process, whoever changes
 * them. Syncs of paths that hold the text of `hangs` do not return while it is there, and `meminfo` stands for that of /proc. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int told(const char *name) {
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", getenv("ILL_MACHINE"), name);
    return openat(AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
}

static int hangs(int file) {
    int ailment = told("hangs");
    if (ailment < 0)
        return 0;
    char part[PATH_MAX] = "", link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    int is_read = read(ailment, part, sizeof part - 1) > 0 && readlink(link, path, sizeof path - 1) > 0;
    close(ailment);
    return is_read && strstr(path, part);
}

static int sync_by(long call, int file) {
    while (hangs(file))
        usleep(50000);
    return syscall(call, file);
}

int fsync(int file) { return sync_by(SYS_fsync, file); }

int fdatasync(int file) { return sync_by(SYS_fdatasync, file); }

int open64(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    int other = strcmp(path, "/proc/meminfo") ? -1 : told("meminfo");
    return other >= 0 ? other : openat64(AT_FDCWD, path, flags, mode);
}
