// A listener that reconnects by itself, as frameworks do. Each connection subscribes to `jobs` and declares a
// reply queue with a random name. The listener gives up for good on a possible authentication failure, as Spring
// does, and when it loses a connection while setting it up, as EasyNetQ does.

import com.rabbitmq.client.*;
import java.io.IOException;
import java.util.UUID;
import java.util.concurrent.TimeoutException;

public class Listener {
  public static void main(String[] arguments) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setAutomaticRecoveryEnabled(false);
    factory.setUsername(System.getenv("LOGIN"));
    try {
      while (true) {
        Connection connection = connect(factory);
        System.out.println("connected anew");
        publishEvents(subscribe(connection));
        connection.abort();
      }
    } catch (IOException | ShutdownSignalException error) {
      System.out.println("stopped by " + error + " " + error.getCause());
      Thread.currentThread().join();
    }
  }

  static Connection connect(ConnectionFactory factory) throws IOException, InterruptedException {
    while (true) {
      try {
        return factory.newConnection(Address.parseAddresses(System.getenv("NODES")));
      } catch (PossibleAuthenticationFailureException error) {
        throw error;
      } catch (IOException | TimeoutException | ShutdownSignalException error) {
        System.out.println("retries after " + error);
        Thread.sleep(500);
      }
    }
  }

  static Channel subscribe(Connection connection) throws IOException {
    Channel jobs = connection.createChannel();
    jobs.basicConsume("jobs", true, new DefaultConsumer(jobs) {
      @Override
      public void handleDelivery(String tag, Envelope envelope, AMQP.BasicProperties properties, byte[] job) {
        System.out.println("done " + new String(job));
      }
    });
    Channel replies = connection.createChannel();
    System.out.println("ready " + replies.queueDeclare("reply." + UUID.randomUUID(), false, true, true, null).getQueue());
    return replies;
  }

  // Each event has a new routing key, about which a login service must be asked.
  static void publishEvents(Channel channel) throws InterruptedException {
    try {
      for (int number = 0; ; number++) {
        channel.basicPublish("amq.topic", "order." + number, null, new byte[0]);
        Thread.sleep(250);
      }
    } catch (IOException | ShutdownSignalException error) {
      System.out.println("lost by " + error);
    }
  }
}
