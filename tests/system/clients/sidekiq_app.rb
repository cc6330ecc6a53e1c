# sidekiq_app.rb - Sidekiq, unmodified: a server in a process of its own does
# jobs, one of them scheduled. It finds the cluster by REDIS_URL.
require 'sidekiq'
require 'sidekiq/api'

class Note
  include Sidekiq::Worker
  def perform(number)
    Sidekiq.redis { |r| r.rpush('notes', number) }
  end
end

Sidekiq.configure_server do |config|
  (config.respond_to?(:[]=) ? config : config.options)[:poll_interval_average] = 1
end

unless Sidekiq.server?
  Sidekiq.logger.level = Logger::WARN # Sidekiq 7 tells that it connects
  Note.perform_in(0.2, 50)
  50.times { |n| Note.perform_async(n) }
  raise 'not queued' unless Sidekiq::Queue.new.size == 50

  server = spawn('sidekiq', '-r', File.expand_path(__FILE__), '-c', '4', out: :err)
  begin
    notes = []
    limit = Time.now + 200
    while notes.size < 51 && Time.now < limit
      sleep 0.05
      notes = Sidekiq.redis { |r| r.lrange('notes', 0, -1) }
    end
    raise "done: #{notes}" unless notes.map(&:to_i).sort == (0..50).to_a
  ensure
    Process.kill('TERM', server)
    Process.wait(server)
  end
  raise 'not counted' unless Sidekiq::Stats.new.processed == 51

  puts 'sidekiq: ok'
end
