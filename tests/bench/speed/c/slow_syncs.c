// A library for LD_PRELOAD, with which each sync of a process takes 5 ms longer: durable.py.

#include <dlfcn.h>
#include <unistd.h>

enum { DELAY_US = 5000 };

static int delayed(const char *name, int file) {
  int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
  usleep(DELAY_US);
  return real(file);
}

int fsync(int file) { return delayed("fsync", file); }

int fdatasync(int file) { return delayed("fdatasync", file); }
