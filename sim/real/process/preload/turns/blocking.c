/* Reads and writes on a socket that blocks. The kernel is never asked to wait, since that would stop all threads. */
#include "turns.h"

enum { PEEK = 2, DONT_WAIT = 0x40, WAIT_FOR_ALL = 0x100 };

typedef struct { char *bytes; size_t count; } Slice;
typedef struct { void *name; unsigned name_length; const Slice *slices; size_t count; void *control; size_t control_length; int flags; } Message;

/* Makes the call as soon as the socket is ready for it. */
static long when_ready(long call, int number, const Message *message, int flags) {
  for (;;) {
    long length = KERNEL(call, number, message, flags | DONT_WAIT);
    if (length >= 0 || errno != EAGAIN || flags & DONT_WAIT) return length;
    if (!is_blocking(number)) return fail(EAGAIN);
    if (await_file(number, call == SYS_sendmsg ? WRITABLE : READABLE)) return -1;
  }
}

/* A blocking write returns only when all its bytes are on their way. So does a read that asks for that. */
static long transfer(long call, int number, const Slice *slices, size_t count, int flags) {
  long done = when_ready(call, number, &(Message){.slices = slices, .count = count}, flags);
  bool wants_all = call == SYS_sendmsg || (flags & (WAIT_FOR_ALL | PEEK)) == WAIT_FOR_ALL;
  if (done <= 0 || !wants_all || flags & DONT_WAIT) return done;

  size_t start = 0;
  for (const Slice *slice = slices; slice < slices + count; start += slice++->count) {
    while ((size_t)done < start + slice->count) {
      Slice rest = {slice->bytes + done - start, start + slice->count - done};
      long length = is_blocking(number) ? when_ready(call, number, &(Message){.slices = &rest, .count = 1}, flags) : 0;
      if (length <= 0) return done;
      done += length;
    }
  }
  return done;
}

EXPORT long recv(int number, void *bytes, size_t count, int flags) {
  return file_of(number, SOCKET) ? transfer(SYS_recvmsg, number, &(Slice){bytes, count}, 1, flags) : REAL(recv)(number, bytes, count, flags);
}

EXPORT long __recv_chk(int number, void *bytes, size_t count, size_t size, int flags) {
  return me && count <= size ? recv(number, bytes, count, flags) : REAL(__recv_chk)(number, bytes, count, size, flags);
}

EXPORT long recvfrom(int number, void *bytes, size_t count, int flags, void *address, unsigned *length) {
  if (!file_of(number, SOCKET)) return REAL(recvfrom)(number, bytes, count, flags, address, length);
  if (length) *length = 0;
  return recv(number, bytes, count, flags);
}

EXPORT long recvmsg(int number, Message *message, int flags) {
  if (!file_of(number, SOCKET)) return REAL(recvmsg)(number, message, flags);
  message->name_length = message->control_length = message->flags = 0;
  return transfer(SYS_recvmsg, number, message->slices, message->count, flags);
}

EXPORT long readv(int number, const Slice *slices, int count) {
  return file_of(number, SOCKET) ? transfer(SYS_recvmsg, number, slices, count, 0) : REAL(readv)(number, slices, count);
}

EXPORT long send(int number, void *bytes, size_t count, int flags) {
  return file_of(number, SOCKET) ? transfer(SYS_sendmsg, number, &(Slice){bytes, count}, 1, flags) : REAL(send)(number, bytes, count, flags);
}

EXPORT long write(int number, void *bytes, size_t count) {
  return file_of(number, SOCKET) ? send(number, bytes, count, 0) : REAL(write)(number, bytes, count);
}

EXPORT long writev(int number, const Slice *slices, int count) {
  return file_of(number, SOCKET) ? transfer(SYS_sendmsg, number, slices, count, 0) : REAL(writev)(number, slices, count);
}

EXPORT long sendmsg(int number, const Message *message, int flags) {
  if (file_of(number, SOCKET)) return transfer(SYS_sendmsg, number, message->slices, message->count, flags);
  if (me && message->name) reach_out_to(message->name);
  return REAL(sendmsg)(number, message, flags);
}

EXPORT long sendto(int number, void *bytes, size_t count, int flags, const void *address, unsigned length) {
  if (file_of(number, SOCKET)) return send(number, bytes, count, flags);
  if (me && address) reach_out_to(address);
  return REAL(sendto)(number, bytes, count, flags, address, length);
}

/* The kernel's version sends pages of its cache, whose sizes decide how much fits into the socket. */
EXPORT long sendfile(int to, int from, long *offset, size_t count) {
  extern long pread(int, void *, size_t, long);
  static char buffer[1 << 16];
  if (!offset || !file_of(to, SOCKET)) return REAL(sendfile)(to, from, offset, count);

  /* All threads share the buffer, so none may wait with it. A caller must expect a short count anyway. */
  if (await_file(to, WRITABLE)) return -1;
  long length = pread(from, buffer, count < sizeof buffer ? count : sizeof buffer, *offset);
  if (length > 0) length = send(to, buffer, length, DONT_WAIT);
  if (length > 0) *offset += length;
  return length;
}
ALSO(sendfile64, sendfile)
