# failover.rb [work] - Sidekiq's side of ../applications.py.
exec('sidekiq', '-r', File.expand_path(__FILE__), '-c', '2') if ARGV == ['work']
eval(ENV.fetch('SETUP'))

class Record
  include Sidekiq::Worker

  def perform(number)
    File.write(ENV.fetch('TARGET'), "#{number}\n", mode: 'a')
  end
end

Sidekiq.logger.level = Logger::WARN
Redis.silence_deprecations = true if defined?(Redis.silence_deprecations)
$stdout.sync = true
unless Sidekiq.server?
  $stdin.each_line do |line|
    Record.perform_async(line.to_i)
    puts 'ok'
  rescue StandardError => e
    warn e.inspect
    puts 'failed'
  end
end
