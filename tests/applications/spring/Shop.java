package shop;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.NestedRuntimeException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;

/** Lets Flyway migrate. With the argument "write", it then inserts rows. */
@EnableAutoConfiguration
public final class Shop {
    public static void main(String[] arguments) throws InterruptedException {
        try (ConfigurableApplicationContext context = SpringApplication.run(Shop.class)) {
            if (arguments[0].equals("write")) {
                write(context.getBean(JdbcTemplate.class), context.getBean(TransactionTemplate.class));
            }
        }
    }

    private static void write(JdbcTemplate jdbc, TransactionTemplate transactions) throws InterruptedException {
        for (int next = 1; ; next++) {
            int number = next;
            try {
                transactions.executeWithoutResult(status -> {
                    jdbc.update("INSERT INTO spring_item (number) VALUES (?)", number);
                    jdbc.queryForMap("SELECT *, pg_sleep(0.2) FROM spring_item WHERE number = ?", number);
                });
                System.out.println(number);
            } catch (NestedRuntimeException e) {
                System.err.println(e);
            }
            Thread.sleep(50);
        }
    }
}
