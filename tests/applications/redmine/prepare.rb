# Prepares Redmine for client.py.
Redmine::DefaultData::Loader.load('en')
Setting.rest_api_enabled = '1'
Setting.notified_events = []
User.find_by!(login: 'admin').update!(must_change_passwd: false)
Project.create!(name: 'Shop', identifier: 'shop')

# More statements than Rails would keep prepared.
Project.transaction do
  1100.times { |number| Project.where(identifier: 'shop').annotate(number.to_s).load }
end
