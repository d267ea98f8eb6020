/**
 * The credentials of clusters that {@code pgraft init} has created. {@link SharedCredentials} are the same on all
 * members, and {@link CredentialsDirectory} derives the files of one member from them. Both the worker and the program
 * {@code pgraft} use this package.
 */
package org.pgraft.shared.credentials;
