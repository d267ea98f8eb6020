/* Defaults that a major upgrade has changed; see upgrade_defaults.c. */
#ifndef PGRAFT_UPGRADE_DEFAULTS_H
#define PGRAFT_UPGRADE_DEFAULTS_H

extern void pgraft_upgrade_defaults_use(void);

#endif /* PGRAFT_UPGRADE_DEFAULTS_H */
