/* Settings of the queries that pgraft runs itself; see own_settings.c. */
#ifndef PGRAFT_OWN_SETTINGS_H
#define PGRAFT_OWN_SETTINGS_H

extern void pgraft_own_settings_use(void);

#endif /* PGRAFT_OWN_SETTINGS_H */
