<?php
// Symfony Messenger, wired as the framework does by default: a redelivered message is rejected,
// and a failed one is retried three times. Each job gets a new connection, as a web request does.

require_once 'Symfony/Component/Messenger/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/Amqp/autoload.php';
require_once 'Symfony/Component/EventDispatcher/autoload.php';
require_once 'Symfony/Contracts/Service/autoload.php';

use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Messenger;
use Symfony\Component\Messenger\Bridge\Amqp\Transport\{AmqpTransport, Connection};

class Job
{
    public function __construct(public string $name) {}
}

class Services implements Psr\Container\ContainerInterface
{
    use Symfony\Contracts\Service\ServiceLocatorTrait;
}

// The transport takes a single host name. The name `broker` has the addresses of all nodes.
function transport(): AmqpTransport
{
    return new AmqpTransport(Connection::fromDsn('amqp://guest:guest@broker/' . getenv('VHOST') . '/jobs'));
}

function work(Job $job): void
{
    usleep(100000);
    echo "done $job->name\n";
}

if ($argv[1] === 'work') {
    $transport = transport();
    $bus = new Messenger\MessageBus([
        new Messenger\Middleware\RejectRedeliveredMessageMiddleware(),
        new Messenger\Middleware\HandleMessageMiddleware(
            new Messenger\Handler\HandlersLocator([Job::class => ['work']])),
    ]);
    $events = new EventDispatcher();
    $events->addSubscriber(new Messenger\EventListener\SendFailedMessageForRetryListener(
        new Services(['jobs' => fn () => $transport]),
        new Services(['jobs' => fn () => new Messenger\Retry\MultiplierRetryStrategy(3, 1000, 2)])));
    (new Messenger\Worker(['jobs' => $transport], $bus, $events))->run();
} else {
    while ($job = trim(fgets(STDIN))) {
        try {
            transport()->send(new Messenger\Envelope(new Job($job)));
            echo "sent $job\n";
        } catch (Exception $error) {
            echo "failed $job {$error->getMessage()}\n";
        }
        gc_collect_cycles();
    }
}
