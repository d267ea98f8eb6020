# Runs the pg_ctl command in the arguments with a Unix socket instead of its option "-l FILE". Another process copies
# from the socket to the file. While FILE.slow exists, it reads 5 kB per second.
use strict;
use Socket;

my ($option) = grep { $ARGV[$_] eq '-l' } 0 .. $#ARGV;
my (undef, $file) = splice @ARGV, $option, 2;
socketpair my $reader, my $writer, AF_UNIX, SOCK_STREAM, 0 or die "socketpair: $!";

if (fork // die "fork: $!") {
	open STDOUT, '>&', $writer or die "stdout: $!";
	open STDERR, '>&', $writer or die "stderr: $!";
	exec @ARGV or die "exec: $!";
}
close $writer;
open STDOUT, '>>', $file or die "$file: $!";
open STDERR, '>&', \*STDOUT or die "stderr: $!";
while (sysread $reader, my $text, 1000) {
	syswrite STDOUT, $text;
	select undef, undef, undef, 0.2 if -e "$file.slow";
}
