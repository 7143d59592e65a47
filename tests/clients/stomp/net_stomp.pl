# Net::Stomp: a send with a receipt, and an acknowledgement that makes room for the next message.
use strict;
use warnings;
use Net::Stomp;

my $stomp = Net::Stomp->new({hostname => '127.0.0.1', port => $ENV{STOMP_PORT}, timeout => 30});
$stomp->connect({login => 'guest', passcode => 'guest'});
$stomp->send_with_receipt({destination => '/queue/perl', body => $_}) or die "$_ was not sent" for qw(one two);
$stomp->subscribe({destination => '/queue/perl', ack => 'client', 'prefetch-count' => 1});
my @bodies;
for (1, 2) {
    my $frame = $stomp->receive_frame or die 'no frame';
    push @bodies, $frame->body;
    $stomp->ack({frame => $frame});
}
$stomp->disconnect;
print "@bodies" eq 'one two' ? "ok send and acknowledge\n" : "FAIL send and acknowledge: @bodies\n";
