# sidekiq_backlog.rb enqueue|work|report - Sidekiq's side of ../backlog.py.
require 'digest/sha1' # loading it on first use is not thread-safe
require 'json'
require 'sidekiq'
require 'sidekiq/api'

QUEUE = ENV.fetch('QUEUE')

class Attempt
  include Sidekiq::Worker
  sidekiq_options queue: QUEUE, retry: 2
  sidekiq_retry_in { 1 }

  def perform(job)
    path = File.join(ENV.fetch('FOLDER'), job['id'])
    File.write(path, "#{Digest::SHA1.hexdigest(job['payload'])}\n", mode: 'a')
    raise 'as planned' if File.readlines(path).size <= job['failures']
  end
end

Sidekiq.logger.level = Logger::ERROR # warnings quote whole jobs
Sidekiq.configure_server do |config|
  (config.respond_to?(:[]=) ? config : config.options)[:poll_interval_average] = 1
end

def jobs_in(set)
  set.new.select { |job| job.queue == QUEUE }
end

case Sidekiq.server? || ARGV[0]
when 'enqueue'
  $stdin.each_line do |line|
    job = JSON.parse(line)
    job['delayed'] ? Attempt.perform_in(1, job) : Attempt.perform_async(job)
  end
when 'work'
  exec('sidekiq', '-r', File.expand_path(__FILE__), '-c', '3', '-q', QUEUE)
when 'report'
  waiting = jobs_in(Sidekiq::RetrySet) + jobs_in(Sidekiq::ScheduledSet)
  puts 'busy' if waiting.size + Sidekiq::Queue.new(QUEUE).size > 0
  jobs_in(Sidekiq::DeadSet).each { |job| puts job.args[0]['id'] }
end
