#include "net.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "wire.h"

/* What one recv asks for, unless a larger frame has begun. */
enum { READ_BYTES = 64 * 1024 };

void fail(const char *what) {
    fprintf(stderr, "%s\n", what);
    exit(1);
}

void fail_system(const char *what) {
    perror(what);
    exit(1);
}

void *resized(void *memory, size_t size) {
    memory = realloc(memory, size);
    if (!memory) {
        fail_system("realloc");
    }
    return memory;
}

void *zeroed(size_t count, size_t size) {
    void *memory = calloc(count ? count : 1, size);
    if (!memory) {
        fail_system("calloc");
    }
    return memory;
}

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static void enable(int socket, int level, int option) {
    int on = 1;
    if (setsockopt(socket, level, option, &on, sizeof on) != 0) {
        fail_system("setsockopt");
    }
}

int listen_on(int port) {
    struct sockaddr_in address = loopback(port);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    enable(listener, SOL_SOCKET, SO_REUSEADDR);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, SOMAXCONN) != 0) {
        fail_system("listen");
    }
    return listener;
}

int accept_from(int listener) {
    int accepted = accept(listener, NULL, NULL);
    if (accepted < 0) {
        fail_system("accept");
    }
    enable(accepted, IPPROTO_TCP, TCP_NODELAY);
    return accepted;
}

int connect_to(int port) {
    struct sockaddr_in address = loopback(port);
    int connected = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(connected, (struct sockaddr *)&address, sizeof address) != 0) {
        fail_system("connect");
    }
    enable(connected, IPPROTO_TCP, TCP_NODELAY);
    return connected;
}

void watch(int poll, int socket, void *owner) {
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = owner};
    if (epoll_ctl(poll, EPOLL_CTL_ADD, socket, &event) != 0) {
        fail_system("epoll_ctl");
    }
}

bool send_all(int socket, const uint8_t *bytes, size_t size, int flags) {
    while (size > 0) {
        ssize_t sent = send(socket, bytes, size, flags | MSG_NOSIGNAL);
        if (sent < 0) {
            return false;
        }
        bytes += sent;
        size -= sent;
    }
    return true;
}

bool receive(int socket, Inbox *inbox) {
    size_t held = inbox->end - inbox->begin;
    if (inbox->begin > 0) {
        memmove(inbox->bytes, inbox->bytes + inbox->begin, held);
        inbox->begin = 0;
        inbox->end = held;
    }
    /* A large frame is read to its end and no further, so that nothing has to be moved after it. */
    size_t frame = held >= 4 ? frame_size(inbox->bytes) : 0;
    size_t wanted = frame > READ_BYTES && frame > held ? frame - held : READ_BYTES;
    if (inbox->capacity < held + wanted) {
        inbox->capacity = held + wanted + READ_BYTES;
        inbox->bytes = resized(inbox->bytes, inbox->capacity);
    }
    ssize_t received = recv(socket, inbox->bytes + held, wanted, 0);
    if (received <= 0) {
        return false;
    }
    inbox->end += received;
    return true;
}

uint8_t *next_frame(Inbox *inbox) {
    size_t held = inbox->end - inbox->begin;
    if (held < 4 || held < frame_size(inbox->bytes + inbox->begin)) {
        return NULL;
    }
    uint8_t *frame = inbox->bytes + inbox->begin;
    inbox->begin += frame_size(frame);
    return frame;
}

uint8_t *await_frame(int socket, Inbox *inbox) {
    uint8_t *frame;
    while (!(frame = next_frame(inbox))) {
        if (!receive(socket, inbox)) {
            fail("the server has closed a connection");
        }
    }
    return frame;
}
