/* Blocking sockets on loopback, and the frames that arrive on them. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Bytes that were received: those from `begin` to `end` are not yet taken. */
typedef struct {
    uint8_t *bytes;
    size_t capacity;
    size_t begin;
    size_t end;
} Inbox;

/* Ends the program with a message, to which `fail_system` adds errno's. */
_Noreturn void fail(const char *what);
_Noreturn void fail_system(const char *what);

/* As realloc, but never NULL. */
void *resized(void *memory, size_t size);
void *zeroed(size_t count, size_t size);

int listen_on(int port);
int accept_from(int listener);
int connect_to(int port);

/* Lets `poll` return `owner` when the socket can be read. */
void watch(int poll, int socket, void *owner);

/* False if the peer is gone. */
bool send_all(int socket, const uint8_t *bytes, size_t size, int flags);

/* One recv. False if the peer is gone. */
bool receive(int socket, Inbox *inbox);

/* The next whole frame, or NULL. It is valid until the next `receive`. */
uint8_t *next_frame(Inbox *inbox);

/* Waits for the next frame. */
uint8_t *await_frame(int socket, Inbox *inbox);
