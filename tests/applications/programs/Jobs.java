// A work queue with the Java client, whose automatic recovery is on by default.

import com.rabbitmq.client.*;
import java.io.IOException;
import java.util.Scanner;
import java.util.concurrent.locks.LockSupport;

public class Jobs {
  public static void main(String[] arguments) throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setVirtualHost(System.getenv("VHOST"));
    Channel channel = factory.newConnection(Address.parseAddresses(System.getenv("NODES"))).createChannel();
    channel.queueDeclare("jobs", true, false, false, null);
    if (arguments[0].equals("work")) {
      work(channel);
    } else {
      publish(channel);
    }
  }

  static void work(Channel channel) throws Exception {
    channel.basicQos(1);
    channel.basicConsume("jobs", false, new DefaultConsumer(channel) {
      @Override
      public void handleDelivery(String tag, Envelope envelope, AMQP.BasicProperties properties, byte[] job)
          throws IOException {
        LockSupport.parkNanos(100_000_000);
        System.out.println("done " + new String(job));
        channel.basicAck(envelope.getDeliveryTag(), false);
      }
    });
    Thread.currentThread().join();
  }

  static void publish(Channel channel) {
    for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
      String job = input.nextLine();
      try {
        channel.basicPublish("", "jobs", MessageProperties.PERSISTENT_TEXT_PLAIN, job.getBytes());
        System.out.println("sent " + job);
      } catch (IOException | ShutdownSignalException error) {
        System.out.println("failed " + job + " " + error);
      }
    }
  }
}
