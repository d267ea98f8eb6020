package org.pgraft.node.runtime;

import java.util.function.IntFunction;

/**
 * How messages call nodes: by their names, or else by their ids.
 *
 * @param names returns the name of a node; empty or its id if it has none
 */
public record NodeLabels(IntFunction<String> names) {
    /** For a sentence: {@code n3} or {@code node 3}. */
    public String of(int node) {
        final String name = inList(node);
        return name.equals(Integer.toString(node)) ? "node " + node : name;
    }

    /** The same for a node whose name is at hand. */
    public static String of(int node, String name) {
        return new NodeLabels(any -> name).of(node);
    }

    /** For a list: {@code n3} or {@code 3}. */
    public String inList(int node) {
        final String name = names.apply(node);
        return name.isEmpty() ? Integer.toString(node) : name;
    }
}
