# failover_redis.rb - redis-rb's side of ../applications.py.
require 'redis'

client, reader = eval("reader = nil\n#{ENV.fetch('SETUP')}[client, reader]")
target = ENV.fetch('TARGET')
$stdout.sync = true
$stdin.each_line do |line|
  length = client.rpush(target, line.to_i)
  abort 'a stale read' if reader && reader.llen(target) < length
  puts 'ok'
rescue StandardError => e
  warn e.inspect
  puts 'failed'
end
