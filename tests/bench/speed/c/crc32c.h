/* The checksum of record batches: with SSE 4.2 where the processor has it, and by tables elsewhere or with -DPORTABLE_CRC. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Once, before the first checksum. */
void crc32c_prepare(void);

uint32_t crc32c(const uint8_t *bytes, size_t size);
