/* Finds out whether the server has data of users; see user_data.c. */
#ifndef PGRAFT_USER_DATA_H
#define PGRAFT_USER_DATA_H

extern void pgraft_user_data_check(void);
extern void pgraft_user_data_assume(void);

#endif /* PGRAFT_USER_DATA_H */
