/* The floor's side of Fetch v11, for one topic. A connection is its own fetch session. */
#pragma once

#include "log.h"

typedef struct {
    int32_t correlation_id;
    int32_t session_id;
    int32_t max_partition_bytes;
    bool may_wait;
    Topic *topic;
    /* The consumer reads all partitions below this one. */
    int partitions;
    int64_t offsets[MAX_PARTITIONS];
} Fetch;

/* Applies a request's body to what the session has asked for so far. */
void fetch_update(Fetch *fetch, int32_t correlation_id, uint8_t *body);

/* Sends the partitions that have records. False if there are none, and the fetch waits: it never times out. */
bool fetch_answer(const Fetch *fetch, int socket);
