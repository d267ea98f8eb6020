/* Checkpoints that leave the disk usable for clients; see checkpoint.c. */
#ifndef PGRAFT_CHECKPOINT_H
#define PGRAFT_CHECKPOINT_H

#include "nodes/parsenodes.h"

extern bool pgraft_checkpoint_is_large(void);
extern void pgraft_checkpoint_prepare(const CheckPointStmt *statement);
extern void pgraft_checkpoint_request(void);
extern void pgraft_checkpoint_round(void);

#endif /* PGRAFT_CHECKPOINT_H */
