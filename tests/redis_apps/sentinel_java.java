// Sets new keys through the Sentinels in SENTINELS, and prints each acknowledged one. The argument
// names the library.

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.function.Consumer;
import org.redisson.Redisson;
import org.redisson.config.Config;
import redis.clients.jedis.JedisSentinelPool;

class SentinelWriter {
  static final List<String> SENTINELS = List.of(System.getenv("SENTINELS").split(" "));

  static Consumer<String> jedis() {
    var pool = new JedisSentinelPool("mymaster", new LinkedHashSet<>(SENTINELS));
    return key -> {
      try (var jedis = pool.getResource()) {
        jedis.set(key, "1");
      }
    };
  }

  static Consumer<String> lettuce() {
    var uri = RedisURI.create("redis-sentinel://" + String.join(",", SENTINELS) + "#mymaster");
    uri.setTimeout(Duration.ofMillis(1500));
    uri.getSentinels().forEach(sentinel -> sentinel.setTimeout(uri.getTimeout()));
    var commands = MasterReplica.connect(RedisClient.create(), StringCodec.UTF8, uri).sync();
    return key -> commands.set(key, "1");
  }

  static Consumer<String> redisson() {
    var config = new Config();
    var servers = config.useSentinelServers().setMasterName("mymaster");
    servers.setTimeout(1500).setRetryAttempts(0);
    SENTINELS.forEach(address -> servers.addSentinelAddress("redis://" + address));
    var client = Redisson.create(config);
    return key -> client.getBucket(key).set("1");
  }

  public static void main(String[] arguments) throws InterruptedException {
    var library = arguments[0];
    var set =
        switch (library) {
          case "Jedis" -> jedis();
          case "Lettuce" -> lettuce();
          default -> redisson();
        };
    for (int number = 0; ; number++) {
      Thread.sleep(20);
      try {
        set.accept(library + ":" + number);
        System.out.println(library + ":" + number);
      } catch (RuntimeException error) {
        System.out.println("! " + error.getClass());
      }
    }
  }
}
