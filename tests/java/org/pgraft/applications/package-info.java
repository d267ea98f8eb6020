/** Real applications with the settings from the guides; see {@code tests/applications}. */
package org.pgraft.applications;
