/* The load's side of Fetch v11: a consumer of all partitions of one topic, with a fetch session if the server gives it one. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

typedef struct {
    const char *topic;
    long partitions;
    /* Where partition 0 is read from. The others are read from 0. */
    long first_offset;
    long wants_session;
    /* Whether a partition is read again when its end is reached. */
    long replays;
} Subscription;

typedef struct {
    const Subscription *subscription;
    int64_t *offsets;
    /* The partitions whose offset the session does not know yet. */
    int *moved;
    int moved_count;
    /* 0 without a session. */
    int32_t session_id;
    int32_t session_epoch;
} Consumer;

typedef void OnBatch(int64_t base_offset, int32_t records, int32_t bytes);

Consumer *consumer_new(const Subscription *subscription);

void consumer_fetch(Consumer *consumer, int socket, int32_t max_wait_ms);

/* Takes a response. Returns one of its error codes, or 0. */
int16_t consumer_take(Consumer *consumer, uint8_t *response, OnBatch *on_batch);

/* Sends the request that ends the session. A broker has few, and would keep this one from later runs for minutes. */
void consumer_end_session(const Consumer *consumer, int socket);
