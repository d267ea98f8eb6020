/** Whether the leader carries out what an operator orders. These are pure functions of the state and the reports. */
package org.pgraft.database.orders;
