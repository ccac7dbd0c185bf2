import module java.base;

import io.quarkus.config.yaml.runtime.YamlConfigBuilder;
import io.quarkus.runtime.LaunchMode;
import io.quarkus.runtime.configuration.ConfigUtils;
import io.smallrye.config.ConfigSourceFactory;
import io.smallrye.config.EnvConfigSource;
import io.smallrye.config.PropertiesLocationConfigSourceFactory;
import io.smallrye.config.source.yaml.YamlLocationConfigSourceFactory;
import jakarta.json.Json;
import jakarta.json.JsonObject;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.kafka.autoconfigure.KafkaConfigBuilder;
import org.springframework.boot.kafka.autoconfigure.KafkaProperties;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.DefaultResourceLoader;

/// Reads one layout per line, and answers with the value that the producer gets from `spring` or `quarkus`.
///
/// A JVM cannot change its working folder, so each layout is written there in turn. Start it in an empty folder.
class Frameworks {
    public static void main(String[] arguments) throws IOException {
        var resources = Path.of("src/main/resources");
        Files.createDirectories(resources);
        URL[] classPath = {resources.toUri().toURL()};

        for (String line; (line = IO.readln()) != null; ) {
            var layout = Json.createReader(new StringReader(line)).readObject();
            var files = texts(layout.getJsonObject("files"));
            for (var file : files.entrySet()) {
                var path = Path.of(file.getKey()).toAbsolutePath();
                Files.createDirectories(path.getParent());
                Files.writeString(path, file.getValue());
            }

            try (var loader = new URLClassLoader(classPath, Frameworks.class.getClassLoader())) {
                Thread.currentThread().setContextClassLoader(loader);
                IO.println(answer(arguments[0], layout));
            }
            for (var path : files.keySet()) {
                deleteWithEmptyParents(Path.of(path));
            }
        }
    }

    static JsonObject answer(String framework, JsonObject layout) {
        var setting = layout.getString("setting");
        var variables = texts(layout.getJsonObject("variables"));
        var hasYaml = layout.getJsonObject("files").getString("pom.xml").contains("quarkus-config-yaml");
        var answer = Json.createObjectBuilder();
        try {
            var value = framework.equals("spring") ? spring(setting, variables) : quarkus(setting, variables, hasYaml);
            // Spring hands on a placeholder that it cannot fill, and the producer would refuse it.
            value.map(Integer::parseInt).ifPresent(number -> answer.add("value", number.toString()));
        } catch (RuntimeException refusal) {
            answer.add("refusal", refusal.toString());
        }
        return answer.build();
    }

    static Optional<String> spring(String setting, Map<String, String> variables) {
        var environment = new StandardEnvironment() {
            // As in Boot's own environment, which is not public, only the post-processor chooses the profiles.
            @Override
            protected String doGetActiveProfilesProperty() {
                return null;
            }

            @Override
            protected String doGetDefaultProfilesProperty() {
                return null;
            }
        };
        var name = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
        environment.getPropertySources().replace(name, new SystemEnvironmentPropertySource(name, new HashMap<>(variables)));
        ConfigurationPropertySources.attach(environment);
        ConfigDataEnvironmentPostProcessor.applyTo(environment, new DefaultResourceLoader(), null, List.of());

        var kafka = Binder.get(environment).bindOrCreate("spring.kafka", KafkaProperties.class);
        return Optional.ofNullable(KafkaConfigBuilder.of(kafka).producer().build().get(setting)).map(Object::toString);
    }

    static Optional<String> quarkus(String setting, Map<String, String> variables, boolean hasYaml) {
        List<ConfigSourceFactory> locations = new ArrayList<>(List.of(new PropertiesLocationConfigSourceFactory()));
        if (hasYaml) {
            locations.add(new YamlLocationConfigSourceFactory());
        }

        // Between equal ordinals, SmallRye decides by a source's place in a list. An application's extensions add
        // sources to that list, and its jars give the order of these factories. The layout fixes neither.
        var crowded = new ArrayList<>(locations.reversed());
        crowded.addAll(Collections.nCopies(20, _ -> List.of()));
        var value = channelValue(setting, variables, hasYaml, locations);
        if (!value.equals(channelValue(setting, variables, hasYaml, crowded))) {
            throw new IllegalStateException("the value depends on the application's extensions");
        }
        return value;
    }

    static Optional<String> channelValue(
            String setting, Map<String, String> variables, boolean hasYaml, List<ConfigSourceFactory> factories) {
        var builder = ConfigUtils.emptyConfigBuilder(LaunchMode.NORMAL)
                .withSources(factories.toArray(ConfigSourceFactory[]::new))
                .withSources(new EnvConfigSource(variables, EnvConfigSource.ORDINAL));
        if (hasYaml) {
            new YamlConfigBuilder().configBuilder(builder);
        }

        var config = builder.build();
        return Stream.of("mp.messaging.outgoing.orders.", "mp.messaging.connector.smallrye-kafka.", "kafka.")
                .flatMap(prefix -> config.getOptionalValue(prefix + setting, String.class).stream())
                .findFirst();
    }

    static Map<String, String> texts(JsonObject object) {
        return object.keySet().stream().collect(Collectors.toMap(key -> key, object::getString));
    }

    static void deleteWithEmptyParents(Path file) throws IOException {
        Files.delete(file);
        var folder = file.getParent();
        while (folder != null && folder.toFile().delete()) {
            folder = folder.getParent();
        }
    }
}
