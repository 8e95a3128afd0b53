/* With LD_PRELOAD: the wall clock of the process is a minute ahead. Time namespaces do not cover this clock. */
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += 60;
    return result;
}
