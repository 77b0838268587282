-- A script for wrk. It generates requests that differ from each other, and prints the figures as one
-- line of JSON.
local sent = 0
-- A later run must not repeat the values of this one, because that would change nothing.
local value = "v" .. os.time() % 10000 .. "-"
local reads = {}
local kinds = {
  -- Reads 1,000 keys. Each request is formatted once, or wrk would be slower than the server.
  get = function()
    sent = sent + 1
    local key = sent % 1000
    reads[key] = reads[key] or wrk.format("GET", "/v1/kv/bench/" .. key)
    return reads[key]
  end,
  put = function()
    sent = sent + 1
    return wrk.format("PUT", "/v1/kv/bench/" .. sent % 10000, nil, value .. sent)
  end,
  -- Registers 2,000 nodes with one instance each. The instances belong to 50 services.
  register = function()
    sent = sent + 1
    local node = sent % 2000
    local service = string.format('{"ID":"s%d","Service":"web%d","Port":80}', node, node % 50)
    local body = string.format('{"Node":"n%d","Address":"10.0.0.1","Service":%s}', node, service)
    return wrk.format("PUT", "/v1/catalog/register", nil, body)
  end,
}

function init(arguments)
  request = kinds[arguments[1]]
end

function done(summary, latency)
  local errors = summary.errors
  local failed = errors.connect + errors.read + errors.write + errors.status + errors.timeout
  local line = '\n{"perSecond":%f,"requests":%d,"p50":%f,"p99":%f,"failed":%d}\n'
  local perSecond = summary.requests / summary.duration * 1e6
  io.write(line:format(perSecond, summary.requests, latency:percentile(50) / 1000, latency:percentile(99) / 1000, failed))
end
