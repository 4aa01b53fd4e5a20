/* Lets User-Mode Linux 6.12 run on processors with AMX. vmlab preloads it there.
 *
 * UML restores a process's vector registers from a buffer that ends before the AMX state, but the host accepts only a
 * complete one. Guests cannot use AMX, so the rest is filled with zeros.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/uio.h>

/* Static, because UML's stacks are small. Only one of its threads calls ptrace. */
static long (*host_ptrace)(enum __ptrace_request, ...);
static char state[65536];
static size_t host_size;

__attribute__((constructor)) static void find_ptrace(void)
{
    host_ptrace = dlsym(RTLD_NEXT, "ptrace");
}

static long set_padded_state(pid_t pid, const struct iovec *given)
{
    if (!host_size) {
        struct iovec probe = {state, sizeof state};
        if (host_ptrace(PTRACE_GETREGSET, pid, (void *)NT_X86_XSTATE, &probe) < 0)
            return -1;
        host_size = probe.iov_len;
        memset(state, 0, host_size);
    }
    memcpy(state, given->iov_base, given->iov_len < host_size ? given->iov_len : host_size);
    return host_ptrace(PTRACE_SETREGSET, pid, (void *)NT_X86_XSTATE, &(struct iovec){state, host_size});
}

long ptrace(enum __ptrace_request request, ...)
{
    va_list arguments;
    va_start(arguments, request);
    pid_t pid = va_arg(arguments, pid_t);
    void *address = va_arg(arguments, void *);
    void *data = va_arg(arguments, void *);
    va_end(arguments);

    if (request == PTRACE_SETREGSET && (int)(long)address == NT_X86_XSTATE)
        return set_padded_state(pid, data);
    return host_ptrace(request, pid, address, data);
}
