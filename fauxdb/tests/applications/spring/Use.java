import com.mongodb.ConnectionString;
import com.mongodb.MongoClientSettings;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.data.annotation.Id;
import org.springframework.data.domain.Sort;
import org.springframework.data.geo.Distance;
import org.springframework.data.geo.GeoResults;
import org.springframework.data.geo.Metrics;
import org.springframework.data.geo.Point;
import org.springframework.data.mongodb.MongoTransactionManager;
import org.springframework.data.mongodb.config.AbstractMongoClientConfiguration;
import org.springframework.data.mongodb.core.CollectionOptions;
import org.springframework.data.mongodb.core.MongoTemplate;
import org.springframework.data.mongodb.core.index.GeoSpatialIndexType;
import org.springframework.data.mongodb.core.index.GeoSpatialIndexed;
import org.springframework.data.mongodb.core.index.TextIndexed;
import org.springframework.data.mongodb.core.mapping.Document;
import org.springframework.data.mongodb.core.mapping.TextScore;
import org.springframework.data.mongodb.core.messaging.DefaultMessageListenerContainer;
import org.springframework.data.mongodb.core.messaging.TailableCursorRequest;
import org.springframework.data.mongodb.core.query.TextCriteria;
import org.springframework.data.mongodb.repository.MongoRepository;
import org.springframework.data.mongodb.repository.support.MongoRepositoryFactory;
import org.springframework.transaction.support.TransactionTemplate;

/** An application on Spring Data: annotations create its indexes, and a repository finds places. */
public final class Use {
    @Document
    record Place(
            @Id String id,
            @TextIndexed(weight = 5) String name,
            @TextIndexed String about,
            @GeoSpatialIndexed(type = GeoSpatialIndexType.GEO_2DSPHERE) Point location,
            @TextScore Float score) {}

    record Visit(String guest) {}

    interface Places extends MongoRepository<Place, String> {
        List<Place> findAllBy(TextCriteria words, Sort sort);

        GeoResults<Place> findByLocationNear(Point center, Distance limit);
    }

    static final class Settings extends AbstractMongoClientConfiguration {
        private final ConnectionString uri = new ConnectionString(System.getenv("DATABASE_URI"));

        @Override
        protected String getDatabaseName() {
            return uri.getDatabase();
        }

        @Override
        protected void configureClientSettings(MongoClientSettings.Builder builder) {
            builder.applyConnectionString(uri);
        }

        @Override
        protected Set<Class<?>> getInitialEntitySet() {
            return Set.of(Place.class);
        }

        @Override
        protected boolean autoIndexCreation() {
            return true;
        }
    }

    public static void main(String[] arguments) throws InterruptedException {
        MongoTemplate template = new AnnotationConfigApplicationContext(Settings.class).getBean(MongoTemplate.class);
        Places places = new MongoRepositoryFactory(template).getRepository(Places.class);
        places.save(new Place("cafe", "Cafe", "Coffee and books", new Point(13.4, 52.5), null));
        places.save(new Place("shop", "Book shop", "Novels", new Point(11.6, 48.1), null));

        List<Place> found = places.findAllBy(TextCriteria.forDefaultLanguage().matching("book"), Sort.by("score"));
        expect(List.of("shop", "cafe"), found.stream().map(Place::id).toList());
        GeoResults<Place> near = places.findByLocationNear(new Point(13.4, 52), new Distance(100, Metrics.KILOMETERS));
        expect(56L, Math.round(near.getAverageDistance().getValue()));

        new TransactionTemplate(new MongoTransactionManager(template.getMongoDatabaseFactory()))
                .executeWithoutResult(transaction -> {
                    places.deleteById("cafe");
                    transaction.setRollbackOnly();
                });
        expect(2L, places.count());

        followVisits(template);
        System.out.println("all steps passed");
        System.exit(0);
    }

    private static void followVisits(MongoTemplate template) throws InterruptedException {
        template.createCollection(Visit.class, CollectionOptions.empty().capped().size(4096));
        template.insert(new Visit("Ann"));
        BlockingQueue<Visit> visits = new LinkedBlockingQueue<>();
        DefaultMessageListenerContainer listeners = new DefaultMessageListenerContainer(template);
        listeners.start();
        listeners.register(
                TailableCursorRequest.<Visit>builder(message -> visits.add(message.getBody()))
                        .collection("visit")
                        .build(),
                Visit.class);
        expect(new Visit("Ann"), visits.take());
        expect(template.insert(new Visit("Bob")), visits.take());
    }

    private static void expect(Object expected, Object actual) {
        if (!expected.equals(actual)) {
            throw new AssertionError("expected " + expected + ", but got " + actual);
        }
    }
}
