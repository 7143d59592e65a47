# A work queue with Bunny, whose automatic recovery is on by default.
require "bunny"

$stdout.sync = true
channel = Bunny.new(hosts: ENV["NODES"].split(","), vhost: ENV["VHOST"]).start.create_channel
queue = channel.queue("jobs", durable: true)

if ARGV[0] == "work"
  channel.prefetch(1)
  queue.subscribe(manual_ack: true) do |delivery, _properties, job|
    sleep 0.1
    puts "done #{job}"
    channel.ack(delivery.delivery_tag)
  end
  sleep
else
  $stdin.each_line(chomp: true) do |job|
    queue.publish(job, persistent: true)
    puts "sent #{job}"
  rescue StandardError => error
    puts "failed #{job} #{error.inspect}"
  end
end
