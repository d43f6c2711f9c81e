// Preloaded into a node on epoll, this makes its disk behave as the variable ODD says:
//   cached   the file system has neither direct I/O nor fallocate
//   flaky    of five reads or writes, one ends with EAGAIN and one is short
//   stuck    once the file ARMED exists, every write ends with EAGAIN
//   flush    once the file ARMED exists, one flush of the log fails with EAGAIN
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef SYS_open
#define SYS_open SYS_openat
#endif

static int is(const char *kind) { return strcmp(getenv("ODD"), kind) == 0; }

static int is_thread(const char *prefix) {
    char name[16];
    prctl(PR_GET_NAME, name);
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

// rustix makes its calls without the C library, so these need a filter.
__attribute__((constructor)) static void refuse_direct_io(void) {
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_fallocate, 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EOPNOTSUPP),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_openat, 0, 2),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[2])),
        BPF_STMT(BPF_JMP | BPF_JA, 2),
        BPF_JUMP(BPF_JMP | BPF_JEQ, SYS_open, 0, 3),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[1])),
        BPF_JUMP(BPF_JMP | BPF_JSET, O_DIRECT, 0, 1),
        BPF_STMT(BPF_RET, SECCOMP_RET_ERRNO | EINVAL),
        BPF_STMT(BPF_RET, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
    if (is("cached") && (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter))) abort();
}

static ssize_t transfer(long call, int file, void *bytes, size_t count, off64_t offset) {
    static __thread unsigned calls;
    if (is("flaky") && (is_thread("log:") || is_thread("files:"))) {
        if (++calls % 5 == 1) return errno = EAGAIN, -1;
        if (calls % 5 == 2) count = count > 4096 ? 4096 : 0;
    }
    return syscall(call, file, bytes, count, offset);
}

ssize_t pread64(int file, void *bytes, size_t count, off64_t offset) { return transfer(SYS_pread64, file, bytes, count, offset); }

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) {
    if (is("stuck") && access(getenv("ARMED"), F_OK) == 0) return errno = EAGAIN, -1;
    return transfer(SYS_pwrite64, file, (void *)bytes, count, offset);
}

int fdatasync(int file) {
    if (is("flush") && is_thread("log:") && unlink(getenv("ARMED")) == 0) return errno = EAGAIN, -1;
    return syscall(SYS_fdatasync, file);
}
