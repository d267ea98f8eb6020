/* The WAL receiver streams from the primary that the engine names; see receiver.c. */
#ifndef PGRAFT_RECEIVER_H
#define PGRAFT_RECEIVER_H

extern void pgraft_receiver_install(void);
extern void pgraft_receiver_end(void);
extern void pgraft_receiver_end_old(int64 promised);
extern bool pgraft_receiver_hears(void);
extern bool pgraft_receiver_keep_alive(void);

#endif /* PGRAFT_RECEIVER_H */
