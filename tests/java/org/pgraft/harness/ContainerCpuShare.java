package org.pgraft.harness;

import com.github.dockerjava.api.command.CreateContainerCmd;
import java.util.List;
import java.util.Objects;
import org.testcontainers.core.CreateContainerCmdModifier;

/**
 * Gives a container about as much CPU time as a server that runs as processes.
 *
 * <p>Linux can schedule each session as one group, and each process of PostgreSQL has its own session. Docker puts all
 * containers into one such group. Next to ten busy processes of another test, a whole cluster in containers would get
 * as much time as one of these processes, and its primary would lose the lease.
 *
 * <p>Testcontainers finds this class in {@code META-INF/services}.
 */
public final class ContainerCpuShare implements CreateContainerCmdModifier {
    /** The weight of two sessions: the worker, and one other process. */
    private static final int SHARES = 2 * 1024;

    /** With the other driver, systemd decides about the groups. */
    private static final boolean DOCKER_CREATES_GROUPS = Command.run(
                    List.of("docker", "info", "--format={{.CgroupDriver}}"))
            .orFail("docker info")
            .text()
            .lines()
            .anyMatch("cgroupfs"::equals);

    /** For Testcontainers. */
    public ContainerCpuShare() {}

    @Override
    public CreateContainerCmd modify(CreateContainerCmd command) {
        if (DOCKER_CREATES_GROUPS) {
            Objects.requireNonNull(command.getHostConfig())
                    .withCgroupParent("/")
                    .withCpuShares(SHARES);
        }
        return command;
    }
}
