package org.pgraft.harness;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Each {@link FailoverCluster} that this class or test creates has no {@link MemberCredentials}. Its members use no
 * TLS, and log in to each other as {@code postgres} without a password. For a shared cluster, annotate the class.
 */
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(SetUpBySettings.Scope.class)
public @interface SetUpBySettings {
    /** Knows whether an annotated test is running. A JVM runs one scenario at a time. */
    final class Scope implements BeforeAllCallback, AfterAllCallback, BeforeEachCallback, AfterEachCallback {
        private static final Set<String> RUNNING = ConcurrentHashMap.newKeySet();

        static boolean isActive() {
            return !RUNNING.isEmpty();
        }

        @Override
        public void beforeAll(ExtensionContext context) {
            RUNNING.add(context.getUniqueId());
        }

        @Override
        public void afterAll(ExtensionContext context) {
            RUNNING.remove(context.getUniqueId());
        }

        @Override
        public void beforeEach(ExtensionContext context) {
            beforeAll(context);
        }

        @Override
        public void afterEach(ExtensionContext context) {
            afterAll(context);
        }
    }
}
