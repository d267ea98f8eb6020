/* Replay of WAL on a standby; see replay.c. */
#ifndef PGRAFT_REPLAY_H
#define PGRAFT_REPLAY_H

extern bool pgraft_replay_is_active(void);
extern bool pgraft_replay_is_paused(void);
extern bool pgraft_replay_is_consistent(void);
extern void pgraft_replay_report(void);
extern void pgraft_replay_complete(void);
extern void pgraft_replay_name_delay(bool completing, bool promoting);
extern bool pgraft_replay_needs_restart(void);

#endif /* PGRAFT_REPLAY_H */
